/** Conditions of a store node that need an operator. They appear in the log, /admin/state, `triptych status` and the metrics. */
import type { ProcessProblem } from '@app/metrics';
import type { StoreNode, StoreNodeStats } from '@app/store';
import type { RunningNode } from '@app/store/server';

/** The name and the zone with which the process was started. */
interface Self {
  readonly node: string;
  readonly zone: string;
}

export function storeProblems(self: Self, stats: StoreNodeStats, certificateProblem: string | null): ProcessProblem[] {
  const strangers = stats.membership.gossip.strangers.join(', ');
  const details: Readonly<Record<string, string | null>> = {
    certificate: certificateProblem,
    members: strangers === '' ? null : `TRIPTYCH_MEMBERS differed when this node and ${strangers} were bootstrapped`,
    zone: wrongZone(self, stats),
    'stuck-change': stuckChange(stats),
    'data-loss': dataLoss(stats),
    quarantine: quarantine(stats),
  };
  return Object.entries(details).flatMap(([kind, detail]) => (detail === null ? [] : [{ kind, detail }]));
}

export function lostStoreProblems({ isStoreLost }: Pick<StoreNode, 'isStoreLost'>): ProcessProblem[] {
  const detail =
    'it lacks lists because it or another node was started with an empty store, and no replica that responds still has them. Their requests fail. ' +
    'See docs/operate/recovery.md#all-replicas-have-lost-their-disks';
  return isStoreLost ? [{ kind: 'lost-store', detail }] : [];
}

export function purgeProblems({ isOverdue, failure }: ReturnType<RunningNode['purges']['state']>): ProcessProblem[] {
  const detail = `erased items may have been on disk for longer than purge-within allows: ${failure ?? 'the node is catching up'}`;
  return isOverdue ? [{ kind: 'purge', detail }] : [];
}

export function diskProblems({ reserve, engine }: Pick<RunningNode, 'reserve' | 'engine'>): ProcessProblem[] {
  const level = reserve?.state.level ?? 'ok';
  const remedy = 'Remove data, add hosts or enlarge the disk: see docs/operate/recovery.md';
  const problems: ProcessProblem[] = [];
  if (level === 'low')
    problems.push({ kind: 'disk-low', detail: `its disk is close to the reserve, at which adds stop. ${remedy}` });
  else if (level !== 'ok')
    problems.push({
      kind: 'disk-reserve',
      detail: `its disk has reached the reserve, so adds fail unless a quorum of other replicas has room. ${remedy}`,
    });
  if (engine.space?.isCheckpointFailing === true)
    problems.push({ kind: 'checkpoint', detail: 'its last checkpoint failed, so its log keeps growing. Check its disk' });
  return problems;
}

function wrongZone(self: Self, { membership: { members } }: StoreNodeStats): string | null {
  const { zone } = members.find(({ node }) => node === self.node) ?? self;
  if (zone === self.zone) return null;
  const effect = `The loss of ${self.zone} may affect two replicas of a list`;
  return `this node runs in ${self.zone}, but is a member of ${zone}. ${effect}. Correct TRIPTYCH_ZONE, or replace the node`;
}

function stuckChange({ membership: { change } }: StoreNodeStats): string | null {
  if (change?.isStuck !== true) return null;
  const { what, waitingFor, stalledForMs } = change;
  const cause = waitingFor.length > 0 ? `${waitingFor.join(', ')} to fetch rows` : 'a majority of the members to complete it';
  const stalled = `the membership change "${what}" has made no progress for ${Math.round(stalledForMs / 1_000)} s, waiting for ${cause}`;
  return `${stalled}. Fault tolerance is reduced until the change completes or is cancelled`;
}

function dataLoss({ slotSync: { possibleLoss } }: StoreNodeStats): string | null {
  if (possibleLoss === null) return null;
  const { nodes, slotCount, detectedAtMs } = possibleLoss;
  const cause = `${nodes.join(', ')} lost their data at the same time, or were started from copies (detected at ${new Date(detectedAtMs).toISOString()})`;
  const effect = `In at least ${slotCount} of 4096 slots, acknowledged adds may be missing and removed items may be back`;
  return `${cause}. ${effect}. Replay the lost writes from a backup, unless you have started the nodes from copies on purpose. Then dismiss this report: see docs/operate/recovery.md#data-loss`;
}

function quarantine({ containment: { quarantinedRows, examples } }: StoreNodeStats): string | null {
  if (quarantinedRows === 0) return null;
  const more = quarantinedRows > examples.length ? ` and ${quarantinedRows - examples.length} more` : '';
  const names = examples.map((name) => encodeURI(name));
  return `this node cannot serve ${names.join(', ')}${more}. All other rows are served. See docs/operate/recovery.md#a-row-is-quarantined`;
}
