/** Wires up the console of one cluster, and the TV that is served with it. */
import { adminToken } from '@app/admin-api';
import { systemClock, systemRandom } from '@app/time';
import type { SupervisedProcess } from '../supervisor/supervised-process.js';
import { watchBackups } from './backup-events.js';
import { ConsoleFeed } from './console-feed.js';
import { ClusterPoller } from './cluster-poller.js';
import { consoleServer, consoleTokenOf, pagesIn, type TokenIssuer } from './console-server.js';
import { TV_PATH, tvPages } from './tv-page.js';
import { ZoneFaults, type WiredCluster } from './zone-faults.js';
import { ZoneActions, type ControlledCluster } from './zone-actions.js';

export interface ConsoleOptions {
  readonly cluster: ControlledCluster & WiredCluster & TokenIssuer & { readonly dataDirectory: string };
  readonly clusterId: string;
  readonly replicationFactor: number;
  /** Whether the cluster was started with --faults. */
  readonly hasFaults: boolean;
  readonly host: string;
  readonly port: number;
  readonly directory: string;
  /** The directory of the TV's page; null: there is no TV. */
  readonly tvDirectory: string | null;
  readonly say: (line: string) => void;
}

export interface Console {
  /** With the token in its fragment. */
  readonly url: string;
  /** With the token where zones can be switched, or the gateways want to know who watches; null without a TV. */
  readonly tvUrl: string | null;
  processChanged(process: SupervisedProcess): void;
  processRemoved(): void;
  close(): Promise<void>;
}

/** Settles once it listens. */
export async function openConsole({
  cluster,
  clusterId,
  replicationFactor,
  hasFaults,
  host,
  port,
  directory,
  tvDirectory,
  say,
}: ConsoleOptions): Promise<Console> {
  const processes = () => cluster.processes;
  const token = consoleTokenOf(adminToken(cluster.adminTokenFile));
  const faults = new ZoneFaults(cluster);
  const actions = new ZoneActions(cluster, faults, hasFaults);
  const poller = new ClusterPoller(cluster, systemClock);
  const faultOf = (zone: string) => faults.of(zone);
  const feed = new ConsoleFeed({ clock: systemClock, poller, clusterId, replicationFactor, hasFaults, processes, faultOf });
  const stopWatching = watchBackups(cluster.dataDirectory, (line) => feed.addEvent('action', null, line));
  const pages = [
    ...pagesIn(directory),
    ...(tvDirectory === null ? [] : tvPages(tvDirectory, cluster.processes, cluster.hasAuth)),
  ];
  const server = consoleServer({ token, pages, feed, actions, processes, issuer: cluster, random: systemRandom, say });
  await server.listen({ host, port });
  return {
    url: `http://${host}:${port}/#token=${token}`,
    tvUrl:
      tvDirectory === null ? null : `http://${host}:${port}${TV_PATH}${hasFaults || cluster.hasAuth ? `#token=${token}` : ''}`,
    processChanged({ plan: { name, zone }, state, exitReason }) {
      feed.addEvent('process', zone, state === 'exited' ? `${name} ${exitReason}` : `${name} is ${state}`);
      feed.processesChanged();
      if (state === 'running') faults.reapply().catch((error: Error) => feed.addEvent('action', zone, error.message));
    },
    processRemoved: () => feed.processesChanged(),
    async close() {
      stopWatching();
      feed.stop();
      const closed = server.close();
      server.server.closeAllConnections();
      await closed;
    },
  };
}
