import { ADMIN_API, type AdminRoute, adminRoute, type Current, type StoreNodeState } from '@app/admin-api';
import type { ProcessMonitor } from '@app/metrics';
import type { StoreConfiguration } from '@app/environment';
import { workerChannel } from '@app/runtime';
import { lastBackupMs } from '@app/store';
import { diskSpaceOf } from '@app/files';
import { setAsideDirectories } from '@app/store/adapters';
import type { CreatedNode } from '@app/store/server';
import { type Clock, systemClock } from '@app/time';
import { storageStateOf } from '../health/storage-watch.js';
import type { NodeNetwork } from '../node/node-network.js';
import type { ResizeBlocker } from './resize-blocker.js';

export function adminState(
  configuration: StoreConfiguration,
  release: string | null,
  { node, recovery, restorePoint, engine, purges, tenants, followerLags, server, peerMessages, peerCalls }: CreatedNode,
  { tls, blackHoles }: Pick<NodeNetwork, 'tls' | 'blackHoles'>,
  monitor: Pick<ProcessMonitor, 'status'>,
  resize: ResizeBlocker,
  clock: Pick<Clock, 'wallMs'> = systemClock,
): AdminRoute {
  const { nodeId, zone, region, clusterId, replicationFactor, faults } = configuration;
  const channel = workerChannel();
  let isResizeCancelled = false;
  channel?.on('resize-cancelled', () => (isResizeCancelled = true));
  return adminRoute(ADMIN_API.storeState, {
    description:
      'Returns the state of the store node. The response includes `release`, `problems` (conditions that need an ' +
      'operator), `handshakeFailures`, `tls` (null if TLS is off; otherwise includes `validUntil`, `failure` and ' +
      '`unprotectedConnections`), `recovery` (what the node found at startup, including its recovery `method` and the ' +
      '`reason`), `restorePoint`, `disk` (`usedBytes` and ' +
      '`freeBytes` of the file system), `lastBackupMs` (Unix time, or null), `wallMs` (its clock), ' +
      '`purge.purgedBeforeMs` (its files hold nothing that was deleted before this Unix time), and `peers.NAME.state` ' +
      '(`up`, `suspect` or `down`). `store` includes `slotSync.waitingSlots`, `damagedRows`, ' +
      '`summary.isTreeReady` (anti-entropy works), `summary.areCountsReady` (item counts work), ' +
      '`indexes` with the `phase` of each (`building`, `paused`, `ready` or `dropping`), ' +
      '`hints.targets.NAME.waitingCount`, and `membership.features` with the `active` and `waiting` features.',
    handle: (): Current<StoreNodeState> => {
      const { peers, ...store } = node.stats();
      // The failure detector's messages are small, so it sees a peer behind a black hole as up most of the time.
      const lost = blackHoles?.peers ?? [];
      const behind = store.membership.members.filter(
        ({ node: name, workerOf = name }) => name in peers && lost.includes(workerOf),
      );
      const down = Object.fromEntries(behind.map(({ node: name }) => [name, { ...peers[name]!, state: 'down' as const }]));
      return {
        node: nodeId,
        release,
        zone,
        region,
        clusterId,
        replicationFactor,
        workers: channel?.count ?? 1,
        isResizeCancelled,
        resizeObstacle: resize.reason,
        faults: faults ? 'on' : 'off',
        tls: tls?.state() ?? null,
        draining: server.draining,
        ...monitor.status(),
        wallMs: clock.wallMs(),
        startedAtMs: performance.timeOrigin,
        recovery,
        restorePoint,
        storage: { state: storageStateOf(engine), failure: engine.failure?.message ?? null, durableLsn: engine.durableLsn },
        disk: diskOf(configuration.dataDirectory),
        lastBackupMs: lastBackupMs(engine),
        purge: { ...purges.state(), setAside: setAsideDirectories(configuration.dataDirectory) },
        usage: tenants.usage(),
        store: { ...store, followers: followerLags.read() },
        wire: {
          connections: server.connections,
          callsInFlight: server.callsInFlight,
          heard: peerMessages(),
          served: server.account(),
          made: peerCalls(),
        },
        peers: { ...peers, ...down },
      };
    },
  });
}

/** Returns null instead of throwing if the file system fails, so that operators can still read the rest of the state. */
function diskOf(directory: string): ReturnType<typeof diskSpaceOf> | null {
  try {
    return diskSpaceOf(directory);
  } catch {
    return null;
  }
}
