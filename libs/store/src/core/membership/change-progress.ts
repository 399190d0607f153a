/** Tracks the progress of a membership change, based on reports from the nodes that gain rows. Times are monotonic, in ms. */
import type { NodeId } from '@app/contracts';

/** A change is stuck when a node that still lacks rows has fetched none for this long. */
export const STUCK_AFTER_MS = 60_000;

export interface ChangeStatus {
  /** For example "b3 joins zone-b with weight 1". */
  readonly what: string;
  /** Time since this node learned of the change, or since its restart if that was later, in ms. */
  readonly runningForMs: number;
  /**
   * The nodes that still lack rows. They do not count towards a read quorum for those rows, so until they catch up, the cluster
   * tolerates one failure fewer than usual.
   */
  readonly waitingFor: readonly NodeId[];
  /**
   * Remaining time in ms, extrapolated from the progress so far. Null if there has been no progress yet, or if the change is
   * stuck.
   */
  readonly estimatedLeftMs: number | null;
  /**
   * The longest time that any node in `waitingFor` has gone without progress, in ms. If all nodes are done, the time since the
   * last one finished.
   */
  readonly stalledForMs: number;
  readonly isStuck: boolean;
}

interface NodeProgress {
  /** The number of slots remaining at the node's first and latest reports. Null before the first report. */
  readonly slots: { readonly first: number; readonly firstAtMs: number; readonly left: number } | null;
  readonly rowsPulled: number;
  readonly advancedAtMs: number;
}

export class ChangeProgress {
  readonly #nodes: Map<NodeId, NodeProgress>;

  constructor(
    private readonly what: string,
    gaining: readonly NodeId[],
    private readonly beganAtMs: number,
  ) {
    this.#nodes = new Map(gaining.map((node) => [node, { slots: null, rowsPulled: 0, advancedAtMs: beganAtMs }]));
  }

  /**
   * @param rowsPulled the total since the node started. It reveals progress on a large node, where `slotsLeft` can stay the same
   *   for minutes while one batch of slots is fetched.
   */
  report(node: NodeId, slotsLeft: number, rowsPulled: number, nowMs: number): void {
    const before = this.#nodes.get(node);
    if (before === undefined) return;
    const hasAdvanced = slotsLeft < (before.slots?.left ?? Infinity) || rowsPulled > before.rowsPulled;
    const slots = { first: slotsLeft, firstAtMs: nowMs, ...before.slots, left: slotsLeft };
    this.#nodes.set(node, { slots, rowsPulled, advancedAtMs: hasAdvanced ? nowMs : before.advancedAtMs });
  }

  /** The number of slots remaining for each node that has reported. */
  get slotsLeft(): Readonly<Record<NodeId, number>> {
    return Object.fromEntries([...this.#nodes].flatMap(([node, { slots }]) => (slots === null ? [] : [[node, slots.left]])));
  }

  status(nowMs: number): ChangeStatus {
    const all = [...this.#nodes];
    const waiting = all.filter(([, { slots }]) => slots?.left !== 0);
    const advancedAtMs =
      waiting.length > 0
        ? waiting.reduce((earliest, [, progress]) => Math.min(earliest, progress.advancedAtMs), nowMs)
        : all.reduce((latest, [, progress]) => Math.max(latest, progress.advancedAtMs), this.beganAtMs);
    const stalledForMs = Math.round(nowMs - advancedAtMs);
    const isStuck = stalledForMs >= STUCK_AFTER_MS;
    const leftMs = waiting.reduce((longest, [, progress]) => Math.max(longest, estimatedLeftMs(progress, nowMs)), 0);
    return {
      what: this.what,
      runningForMs: Math.round(nowMs - this.beganAtMs),
      waitingFor: waiting.map(([node]) => node),
      estimatedLeftMs: isStuck || leftMs === Infinity ? null : Math.round(leftMs),
      stalledForMs,
      isStuck,
    };
  }
}

function estimatedLeftMs({ slots }: NodeProgress, nowMs: number): number {
  if (slots === null || slots.left >= slots.first) return Infinity;
  return (slots.left * (nowMs - slots.firstAtMs)) / (slots.first - slots.left);
}
