/**
 * The console of `triptych console`, which works for any cluster. It only reads the admin API, so a read-only credential is
 * enough. It has no controls: faults need the supervisor of a local cluster, and a write needs the user's access token.
 */
import { randomBytes } from 'node:crypto';
import type { AdminConnection } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { systemClock, systemRandom } from '@app/time';
import { ClusterPoller } from './cluster-poller.js';
import { ConsoleFeed } from './console-feed.js';
import { readLinkedRegions } from './console-regions.js';
import { closeConsole, consoleServer, pagesIn } from './console-server.js';

export interface ReadOnlyConsoleOptions {
  readonly connection: AdminConnection;
  /** Whether the credential is not allowed to read the lists of users. */
  readonly hidesLists: boolean;
  /** A loopback port, or 0 for any free port. */
  readonly port: number;
  /** The directory of the console page. */
  readonly directory: string;
  readonly warn: (line: string) => void;
}

/**
 * Resolves when the server listens. The URL includes a random token in its fragment.
 * @throws CommandError if the cluster is unreachable, or the port cannot be used
 */
export async function openReadOnlyConsole(
  options: ReadOnlyConsoleOptions,
): Promise<{ readonly url: string; close(): Promise<void> }> {
  const { connection, hidesLists, port, directory, warn } = options;
  const poller = new ClusterPoller(connection, await connection.status(), systemClock);
  const { clusterId, replicationFactor } = poller.record;
  const feed = new ConsoleFeed({
    clock: systemClock,
    poller,
    clusterId,
    replicationFactor,
    hasFaults: false,
    isReadOnly: true,
    hidesLists,
    processes: () => poller.record.processes,
    faultOf: () => null,
    readRegions: () => readLinkedRegions(connection),
  });
  const token = randomBytes(32).toString('base64url');
  const server = consoleServer({ token, pages: pagesIn(directory), feed, controls: null, random: systemRandom, warn });
  const origin = await server.listen({ host: '127.0.0.1', port }).catch((error: Error) => {
    throw new CommandError(`cannot listen on port ${port} (${error.message}): choose another port with --port`);
  });
  return { url: `${origin}/#token=${token}`, close: () => closeConsole(server, feed) };
}
