/**
 * Checks that the reads and conditional writes of one item are linearizable. Every written value is unique, so few orders are
 * possible, and a depth-first search with a memo is fast.
 * Source: Wing and Gong, Testing and verifying concurrent objects (1993).
 */

/** Null stands for an absent item. */
export type Value = string | null;

export type ItemCall = { readonly startMs: number; readonly endMs: number } & (
  | { readonly outcome: 'read'; readonly value: Value }
  /** A write with an `unknown` outcome may take effect after its end, but not after a later write that is `acknowledged`. */
  | { readonly outcome: 'acknowledged' | 'false' | 'unknown'; readonly expected: Value; readonly value: Value }
);

/** Returns null if the calls are linearizable, and otherwise the first call that no order explains. */
export function unexplainedCall(calls: readonly ItemCall[]): ItemCall | null {
  const known = calls.filter(({ outcome }) => outcome !== 'unknown').toSorted((a, b) => a.startMs - b.startMs);
  const visited = new Set<string>();
  const stack = [{ value: null as Value, left: known, unknown: calls.filter(({ outcome }) => outcome === 'unknown') }];
  const idOf = new Map(calls.map((call, at) => [call, at]));
  let fewestLeft = known;
  for (let state = stack.pop(); state !== undefined; state = stack.pop()) {
    const { value, unknown } = state;
    let { left } = state;
    // A call that changes nothing is best placed as early as it can be.
    const isMet = (call: ItemCall): boolean =>
      call.outcome === 'read' ? call.value === value : call.outcome === 'false' && call.expected !== value;
    let untilMs = Infinity;
    for (let before = Infinity; left.length < before;) {
      before = left.length;
      const limitMs = (untilMs = Math.min(...left.map(({ endMs }) => endMs)));
      left = left.filter((call) => call.startMs > limitMs || !isMet(call));
    }
    if (left.length === 0) return null;
    if (left.length < fewestLeft.length) fewestLeft = left;
    const next = [...unknown, ...left].filter(({ startMs }) => startMs <= untilMs);
    const key = `${value} ${left.length} ${next.map((call) => idOf.get(call)).join()}`;
    if (visited.has(key)) continue;
    visited.add(key);
    for (const call of next) {
      if (call.outcome === 'read' || call.outcome === 'false' || call.expected !== value) continue;
      const isOpen = (other: ItemCall): boolean => other !== call && (call.outcome === 'unknown' || other.endMs >= call.startMs);
      stack.push({ value: call.value, left: left.filter((other) => other !== call), unknown: unknown.filter(isOpen) });
    }
  }
  return fewestLeft.reduce((first, call) => (call.endMs < first.endMs ? call : first));
}
