/** Derives a store node's log events from its statistics, with one function per subject. */
import type { ConnectionLog } from '@app/logging';
import type { Observation } from '@app/metrics';
import { PROBLEMS } from '@app/http';
import type { HistoryEntry, StoreNodeStats } from '@app/store';
import type { PatternCalls } from '@app/wire';

export interface NodeSnapshot {
  readonly stats: StoreNodeStats;
  readonly history: readonly HistoryEntry[];
  readonly connections: ConnectionLog['connections'];
  readonly calls: ReadonlyMap<string, Pick<PatternCalls, 'errors'>>;
}

export function storeObservations(node: NodeSnapshot): Observation[] {
  return [peers, membership, rebuild, hints, storage, rejections].flatMap((observe) => observe(node));
}

function peers({ stats, connections }: NodeSnapshot): Observation[] {
  return Object.entries(stats.peers).map(([peer, { state, reason }]): Observation => {
    const subject = `peer ${peer}`;
    if (state !== 'down') return { subject, state: 'up', isNormal: true, level: 'info', message: 'peer is up', fields: { peer } };
    const { address, downReason } = connections.get(peer) ?? {};
    const why = downReason ?? (reason === 'silent' ? 'The peer does not respond.' : 'The connection was lost.');
    return { subject, state, level: 'warn', message: 'peer is down', fields: { peer, address, reason: why } };
  });
}

function membership({ stats, history }: NodeSnapshot): Observation[] {
  const { epoch, phase, members, next } = stats.membership;
  if (phase === 'unknown') return [];
  const { what: reason, by, outcome } = history.at(-1) ?? {};
  const names = { members: members.map(({ node }) => node), next: next?.map(({ node }) => node) };
  const fields = { epoch, phase, ...names, reason, by, outcome };
  // The state includes the members, because they can change within the first epoch if nodes were bootstrapped with different
  // member lists.
  const state = `${epoch} ${names.members.join()}`;
  return [{ subject: 'membership', state, level: 'info', message: 'membership changed', fields }];
}

function rebuild({ stats }: NodeSnapshot): Observation[] {
  const { waitingSlots, reason, syncedSlots, rowsPulled } = stats.slotSync;
  const subject = 'rebuild';
  if (waitingSlots > 0) {
    return [{ subject, state: `${reason}`, level: 'warn', message: 'rebuild started', fields: { reason, waitingSlots } }];
  }
  // The state includes the slot count, so that a rebuild is logged even if it began and ended between two polls.
  const state = `finished ${syncedSlots}`;
  const fields = { syncedSlots, rowsPulled };
  return [{ subject, state, isNormal: syncedSlots === 0, level: 'info', message: 'rebuild finished', fields }];
}

function hints({ stats }: NodeSnapshot): Observation[] {
  const reason = 'the hints exceeded their limit, found no room on this disk, or were damaged; anti-entropy will repair the rows';
  const targets = Object.entries(stats.hints.targets);
  return targets.map(([peer, { dropped }]) => warning(`hints ${peer}`, dropped, 'hints dropped', { peer, reason }));
}

function storage({ stats: { engine, scrub, damagedRows, rebuiltRows, containment } }: NodeSnapshot): Observation[] {
  const files = scrub.damagedFiles;
  return [
    warning('checkpoints', engine.checkpointFailures, 'checkpoint failed', {
      reason: 'the disk is nearly full or failing; the commit log grows until a checkpoint succeeds',
      logBytes: engine.logBytes,
    }),
    warning('records', engine.corruptRecords, 'corrupt records found', { reason: 'their checksum is wrong', damagedRows }),
    {
      subject: 'faults',
      total: containment.faults,
      level: 'error',
      message: 'an operation failed unexpectedly',
      fields: { reason: containment.lastFault },
    },
    warning('files', files.length, 'damaged files found', { files }),
    { subject: 'rows', total: rebuiltRows, level: 'info', message: 'damaged rows rebuilt', fields: { damagedRows } },
  ];
}

/** Reports only server errors and ACCESS_DENIED. The gateways log the errors that client devices cause. */
function rejections({ calls }: NodeSnapshot): Observation[] {
  return [...calls].flatMap(([call, { errors }]) =>
    [...errors]
      .filter(([code]) => PROBLEMS[code].status >= 500 || code === 'ACCESS_DENIED')
      .map(([code, { count, message }]) => warning(`${call} ${code}`, count, 'call rejected', { call, code, reason: message })),
  );
}

function warning(subject: string, total: number, message: string, fields: object): Observation {
  return { subject, total, level: 'warn', message, fields };
}
