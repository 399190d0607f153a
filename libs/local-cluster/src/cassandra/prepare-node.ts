import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { javaArguments, LOGGING, type LocalNode, nodeYaml, rackProperties } from './node-settings.js';

/** Writes a node's configuration files, and returns the arguments for `java`. The node logs to standard output. */
export function prepareNode(node: LocalNode, jars: string): string[] {
  const files = { 'cassandra.yaml': nodeYaml(node), 'cassandra-rackdc.properties': rackProperties(node), 'logback.xml': LOGGING };
  for (const folder of ['conf', 'logs', 'tmp']) mkdirSync(path.join(node.directory, folder), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(node.directory, 'conf', name), text);
  return javaArguments(node, jars);
}
