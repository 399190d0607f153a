/** Turns the results of all checks into violations that an engineer can look up. A write counts once, however many reads expose it. */
import { isQuorum, lastEffectMs, type Operation, type Rule, type Violation } from '@app/history';
import type { Finding } from '../load/finding.js';
import type { Evidence } from './evidence.js';

export interface TracedViolation {
  readonly rule: Rule | Finding['rule'];
  readonly what: string;
  /** The ids of the operations in the history. */
  readonly operations: readonly string[];
  readonly user?: string;
  /** The start of the request to look up, in seconds since the start of the load. It is negative while the lists are filled. */
  readonly atS?: number;
  readonly traceId?: string | undefined;
}

/** The rules whose first operation is a write that did not hold. */
const OF_A_WRITE: ReadonlySet<Rule> = new Set<Rule>([
  'add-lost',
  'removed-came-back',
  'update-lost',
  'older-update-won',
  'own-write-unseen',
  'late-write',
]);

export function tracedViolations(violations: readonly Violation[], evidence: Evidence): TracedViolation[] {
  const { history, run, checks, watermarks } = evidence;
  const secondsOf = (ms: number): number => Math.round(ms - run.startMs) / 1_000;
  const byId = new Map(violations.length === 0 ? [] : history.map((operation) => [operation.id, operation]));
  const byItem = Map.groupBy(violations.length === 0 ? [] : history, itemOf);
  const found = new Map<unknown, TracedViolation>();
  const note = (violation: Violation): boolean => {
    const { rule, operations } = violation;
    const key = OF_A_WRITE.has(rule) ? `${rule} ${operations[0]}` : violation;
    if (found.has(key)) return false;
    const blamed = byId.get(operations.at(OF_A_WRITE.has(rule) ? 0 : -1) ?? '');
    found.set(key, {
      ...violation,
      ...(blamed && { user: blamed.user, atS: secondsOf(blamed.startMs), traceId: blamed.traceId }),
    });
    return true;
  };
  for (const violation of violations) {
    const [write, read] = violation.operations.map((id) => byId.get(id));
    const isLoss = violation.rule === 'add-lost' || violation.rule === 'removed-came-back';
    // Between regions, a write need not be visible yet.
    if (!note(violation) || !isLoss || watermarks !== undefined || write === undefined || read?.kind !== 'read') continue;
    for (const { id } of lostWith(write, read, byItem.get(itemOf(write))!))
      note({ ...violation, what: violation.what.replace(` ${write.id} `, ` ${id} `), operations: [id, read.id] });
  }
  const findings = [...(checks?.findings ?? []), ...run.samples.flatMap(({ wrong }) => wrong ?? [])];
  return [...found.values(), ...findings.map(({ atMs, ...finding }) => ({ ...finding, operations: [], atS: secondsOf(atMs) }))];
}

const itemOf = (operation: Operation): string => (operation.kind === 'read' ? '' : `${operation.user}/${operation.film}`);

/** A rule names only the last write that a read contradicts. Returns every such write. */
function lostWith({ kind }: Operation, read: Operation, ofItem: readonly Operation[]): Operation[] {
  const opposite = kind === 'add' ? 'remove' : 'add';
  const undoneMs = ofItem.reduce(
    (ms, other) => (other.kind === opposite && other.startMs < read.endMs! ? Math.max(ms, lastEffectMs(other)) : ms),
    -Infinity,
  );
  return ofItem.filter(
    (write) =>
      write.kind === kind &&
      write.outcome === 'acknowledged' &&
      isQuorum(write) &&
      write.startMs > undoneMs &&
      write.endMs! < read.startMs,
  );
}
