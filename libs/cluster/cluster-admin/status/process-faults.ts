/** Decides from the reports of the processes whether a store node or a gateway can be relied on. */
import type { GatewayReport, StoreReport } from '@app/admin-api';

export interface Fault {
  /** A `syncing` fault clears without operator action. */
  readonly kind: 'unresponsive' | 'storage' | 'lost-store' | 'syncing' | 'damage' | 'not-ready';
  /** A sentence that names the process. */
  readonly detail: string;
}

/** Returns why a store node may be unable to vote for some of its rows, or null if it votes for all of them. */
export function storeFault(name: string, report: StoreReport | undefined): Fault | null {
  if (report === undefined) return unresponsive(name);
  const { storage, store } = report;
  if (storage === undefined || store === undefined) return notReady(name, report.notReadyReason ?? 'it has not started');
  if (storage.state !== 'open') return { kind: 'storage', detail: `the storage of ${name} is ${storage.state}` };
  if (isStoreLost(report))
    return { kind: 'lost-store', detail: `${name} finds only empty stores for some lists, so their requests fail` };
  const { waitingSlots, rowsPulled } = store.slotSync;
  // An empty node completes no slot until it has copied most rows.
  const progress = rowsPulled > 0 ? ` (${rowsPulled} rows fetched)` : '';
  if (waitingSlots > 0)
    return { kind: 'syncing', detail: `${name} still has to fetch ${waitingSlots} slots of the ring${progress}` };
  const example = store.firstDamagedRow ? `, such as ${encodeURI(store.firstDamagedRow)}` : '';
  if (store.damagedRows > 0) return { kind: 'damage', detail: `${name} has ${store.damagedRows} damaged rows${example}` };
  return readinessFault(name, report, store.membership.epoch === 0 ? 'it has not joined the cluster' : null);
}

export const isStoreLost = ({ problems = [] }: StoreReport): boolean => problems.some(({ kind }) => kind === 'lost-store');

/** A node at its disk reserve counts toward the quorums of reads and removals, but not of adds. */
export const isAtReserve = ({ problems = [] }: StoreReport): boolean => problems.some(({ kind }) => kind === 'disk-reserve');

export function gatewayFault(name: string, report: GatewayReport | undefined): Fault | null {
  return report === undefined ? unresponsive(name) : readinessFault(name, report, report.obstacle ?? null);
}

/** Returns why `peer` does not yet treat a store node as up to date, as happens after a restart. Returns null if it does. */
export function catchUpProblem(name: string, peer: string, { peers, store }: StoreReport): string | null {
  if (peers?.[name]?.state !== 'up') return `${peer} cannot reach ${name} yet`;
  const hints = store?.hints.targets[name]?.waitingCount ?? 0;
  return hints > 0 ? `${peer} still has ${hints} hints for ${name}` : null;
}

/** @param inferred the reason to use if the process reports none */
function readinessFault(name: string, report: StoreReport | GatewayReport, inferred: string | null): Fault | null {
  const reason = report.notReadyReason ?? (report.draining ? 'it is shutting down' : inferred);
  return reason === null ? null : notReady(name, reason);
}

const unresponsive = (name: string): Fault => ({ kind: 'unresponsive', detail: `${name} does not respond` });
const notReady = (name: string, reason: string): Fault => ({ kind: 'not-ready', detail: `${name} is not ready: ${reason}` });
