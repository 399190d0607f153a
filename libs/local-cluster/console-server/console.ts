/** Assembles the console of one cluster, and the TV page that is served with it. */
import type { AdminConnection, ProcessControl, ProcessRecord } from '@app/cluster-admin';
import { systemClock, systemRandom } from '@app/time';
import { ClusterPoller } from './cluster-poller.js';
import { ConsoleFeed } from './console-feed.js';
import { closeConsole, consoleServer, consoleTokenOf, pagesIn, type TokenIssuer } from './console-server.js';
import { type ConsoleRegions, readLinkedRegions } from './console-regions.js';
import { TV_PATH, tvPages } from './tv-page.js';
import { ZoneActions } from './zone-actions.js';
import { ZoneFaults } from './zone-faults.js';

export interface ConsoleOptions {
  readonly connection: AdminConnection;
  readonly control: ProcessControl;
  /** The regions that the same supervisor runs, if there are several. All their consoles share this object. */
  readonly regions?: ConsoleRegions | undefined;
  readonly issuer: TokenIssuer;
  /** The secret from which the console's token is derived. */
  readonly adminToken: string;
  /** Whether the cluster allows fault injection. */
  readonly hasFaults: boolean;
  readonly address: { readonly host: string; readonly port: number };
  /** The directory of the console page. */
  readonly directory: string;
  /** The directory of the TV page, or null to disable it. */
  readonly tvDirectory: string | null;
  readonly warn: (line: string) => void;
}

export interface Console {
  /** Includes the console's token in its fragment. */
  readonly url: string;
  /** Includes the console's token if the TV page needs it to inject faults, obtain access tokens or show regions. */
  readonly tvUrl: string | null;
  /** Call this when a process changes its state, and with null when one is removed. */
  processChanged(process: (ProcessRecord & { readonly exitReason: string }) | null): void;
  /** Adds a line to the event log. */
  readonly announce: (line: string) => void;
  close(): Promise<void>;
}

/** Resolves when the server listens. */
export async function openConsole(options: ConsoleOptions): Promise<Console> {
  const { connection, control, regions, issuer, hasFaults, address, tvDirectory, warn } = options;
  const record = await connection.status();
  const { clusterId, replicationFactor } = record;
  const processes = (): readonly ProcessRecord[] => control.processes;
  const token = consoleTokenOf(options.adminToken);
  const faults = new ZoneFaults(connection, control);
  const zoneActions = new ZoneActions(control, faults, hasFaults);
  const actions: Pick<ZoneActions, 'act'> = {
    act: (action, target) =>
      regions?.has(target) ? regions.carryOut(action, target, hasFaults) : zoneActions.act(action, target),
  };
  const poller = new ClusterPoller(connection, record, systemClock);
  const faultOf = (zone: string) => faults.of(zone);
  const readRegions = () => regions?.read(connection) ?? readLinkedRegions(connection);
  const feed = new ConsoleFeed({
    clock: systemClock,
    poller,
    clusterId,
    replicationFactor,
    hasFaults,
    processes,
    faultOf,
    readRegions,
  });
  const tv = tvDirectory ? tvPages(tvDirectory, processes(), issuer.hasAuth, regions?.processes) : [];
  const pages = [...pagesIn(options.directory), ...tv];
  const server = consoleServer({ token, pages, feed, controls: { actions, processes, issuer }, random: systemRandom, warn });
  await server.listen(address);
  const origin = `http://${address.host}:${address.port}`;
  return {
    url: `${origin}/#token=${token}`,
    tvUrl: tvDirectory && `${origin}${TV_PATH}${hasFaults || issuer.hasAuth || regions ? `#token=${token}` : ''}`,
    processChanged(process) {
      if (process === null) return feed.processesChanged();
      const { name, zone, state, exitReason } = process;
      feed.addEvent('process', zone, state === 'exited' ? `${name} ${exitReason}` : `${name} is ${state}`);
      feed.processesChanged();
      if (state !== 'running') return;
      Promise.all([faults.reapply(), regions?.reapplyCuts()]).catch((error: Error) =>
        feed.addEvent('action', zone, error.message),
      );
    },
    announce: (line) => feed.addEvent('action', null, line),
    close: () => closeConsole(server, feed),
  };
}
