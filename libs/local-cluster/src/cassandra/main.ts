/**
 * Runs one node of a local Cassandra: writes its configuration, then becomes its Java process. So whoever started this program can kill, pause and
 * stop Cassandra by the pid that it knows.
 */
import { execve } from 'node:process';
import { CommandError } from '@app/terminal';
import { findJava } from './java.js';
import type { LocalNode } from './node-settings.js';
import { prepareNode } from './prepare-node.js';

/** JSON of a LocalNode, and the directory of the jars. */
const VARIABLE = 'TRIPTYCH_CASSANDRA_NODE';

function main(): void {
  const { env } = process;
  if (!env[VARIABLE]) throw new CommandError(`this program is started by the cluster, which sets ${VARIABLE}`);
  const { node, jars } = JSON.parse(env[VARIABLE]) as { readonly node: LocalNode; readonly jars: string };
  const found = findJava(env);
  if (found.java === null) throw new CommandError(found.why);
  // With the usual number of arenas, glibc keeps hundreds of MB more.
  execve!(found.java, [found.java, ...prepareNode(node, jars)], { ...env, MALLOC_ARENA_MAX: '4' });
}

try {
  main();
} catch (error) {
  if (!(error instanceof CommandError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exit(1);
}
