/**
 * The program that runs a local Cassandra node. It writes the configuration and then replaces itself with Java. Cassandra thus
 * keeps the pid of the process that the supervisor started, and receives the supervisor's signals.
 */
import { execve } from 'node:process';
import { CommandError } from '@app/terminal';
import { findJava } from './java.js';
import type { LocalNode } from './node-settings.js';
import { prepareNode } from './prepare-node.js';

/** Contains `{ node: LocalNode, jars: string }` as JSON. */
const VARIABLE = 'TRIPTYCH_CASSANDRA_NODE';

function main(): void {
  const { env } = process;
  if (!env[VARIABLE]) throw new CommandError(`this program is started by the cluster, which sets ${VARIABLE}`);
  const { node, jars } = JSON.parse(env[VARIABLE]) as { readonly node: LocalNode; readonly jars: string };
  const found = findJava(env);
  if (found.java === null) throw new CommandError(found.why);
  // Limit the number of malloc arenas. With the default number, glibc retains hundreds of MB more memory.
  execve!(found.java, [found.java, ...prepareNode(node, jars)], { ...env, MALLOC_ARENA_MAX: '4' });
}

try {
  main();
} catch (error) {
  if (!(error instanceof CommandError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exit(1);
}
