/**
 * Checks items that hold a value, such as bookmarks and ratings. Every write has a unique value, so a read identifies the write
 * that it saw. A value becomes *known* when its write is acknowledged or a quorum read shows it, whichever is first. From then on
 * it is in effect, and any later write or remove overwrites it.
 *
 * An item that is never removed behaves like an atomic register. With unique values, this can be checked without a search
 * (Gibbons and Korach, Testing shared memories, 1997). A remove does not affect concurrent writes, so an item that is sometimes
 * removed is not a register. It only guarantees that overwritten values do not reappear.
 */
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import type { Violation } from './violation.js';

interface Register {
  readonly film: string;
  readonly writes: readonly WriteOperation[];
  /** Completed reads at any level, ordered by completion time. */
  readonly reads: readonly ReadOperation[];
  readonly isNeverRemoved: boolean;
}

/** Runs the register checks on the operations of one list. */
export function checkRegisters(operations: readonly Operation[]): Violation[] {
  const violations: Violation[] = [];
  const reads = operations
    .filter(isRead)
    .filter(({ outcome, values }) => outcome === 'acknowledged' && values !== undefined)
    .sort((a, b) => a.endMs! - b.endMs!);
  const writesByFilm = Map.groupBy(
    operations.filter(isWrite).filter(({ kind, outcome }) => kind !== 'move' && outcome !== 'refused'),
    ({ film }) => film,
  );
  for (const [film, writes] of writesByFilm) {
    if (writes.every(({ value }) => value === undefined)) continue;
    const isNeverRemoved = writes.every((write) => write.kind === 'add' && isQuorum(write));
    const register: Register = { film, writes, reads, isNeverRemoved };
    for (const rule of [valuesFromNowhere, overwrittenCameBack, twoValues, sessionValuesWentBack]) {
      for (const violation of rule(register)) violations.push(violation);
    }
  }
  return violations;
}

/** Checks that a read, at any level, shows only values whose write began before the read completed. */
function valuesFromNowhere({ film, writes, reads }: Register): Violation[] {
  return reads
    .filter(
      (read) =>
        shown(read, film) !== undefined &&
        !writes.some(({ value, startMs }) => value === shown(read, film) && startMs <= read.endMs!),
    )
    .map(
      (read) =>
        ({
          rule: 'from-nowhere',
          what: `${film} is ${shown(read, film)} in ${read.id}, which was never set`,
          operations: [read.id],
        }) as const,
    );
}

/**
 * Checks that overwritten values do not reappear. If a value was known before a newer write began, and a quorum acknowledged that
 * write, the value must not appear in any later quorum read, or in a later read that carries the writer's session token.
 */
function overwrittenCameBack({ film, writes, reads }: Register): Violation[] {
  const violations: Violation[] = [];
  const known = knownFrom({ film, writes, reads });
  for (const newer of writes) {
    if (newer.outcome !== 'acknowledged' || !isQuorum(newer)) continue;
    for (const read of reads) {
      const value = shown(read, film);
      if (value === undefined || value === newer.value || read.startMs <= newer.endMs!) continue;
      const isOwn = read.session === newer.session && read.keptToken === true && newer.keptToken === true;
      if (!isQuorum(read) && !isOwn) continue;
      if (!(known.get(value)! < newer.startMs)) continue;
      violations.push({
        rule: 'overwritten-came-back',
        what: `${film} is ${value} in ${read.id}, though ${newer.id} overwrote it`,
        operations: [newer.id, read.id],
      });
    }
  }
  return violations;
}

/**
 * Checks an item that is never removed and only written at a quorum. From the time a value is known until the start of the last
 * quorum read that shows it, no other value may be read, and no other write may both begin and become known.
 */
function twoValues({ film, writes, reads, isNeverRemoved }: Register): Violation[] {
  if (!isNeverRemoved) return [];
  const quorumReads = reads.filter(isQuorum);
  const known = knownFrom({ film, writes, reads });
  const spans = Map.groupBy(quorumReads, (read) => shown(read, film));
  const violations: Violation[] = [];
  const times = [undefined, ...writes.map(({ value }) => value)].map((value) => {
    const starts = (spans.get(value) ?? []).map(({ startMs }) => startMs);
    const set = writes.find((write) => write.value === value);
    // The item is initially empty. A write that never became known proves nothing.
    const fromMs = value === undefined ? -Infinity : (known.get(value!) ?? Infinity);
    return { value, fromMs, toMs: starts.reduce((a, b) => Math.max(a, b), set?.startMs ?? -Infinity) };
  });
  const seen = times.filter(({ fromMs }) => fromMs < Infinity);
  for (const one of seen.filter(({ fromMs, toMs }) => fromMs < toMs)) {
    for (const other of seen) {
      if (other === one) continue;
      const isCertain = other.fromMs < other.toMs;
      const [from, to] = isCertain ? [other.fromMs, other.toMs] : [other.toMs, other.fromMs];
      const isBroken = isCertain ? from < one.toMs && one.fromMs < to : one.fromMs < from && to < one.toMs;
      // Each overlap between two certain periods is found twice; report it once.
      if (!isBroken || (isCertain && seen.indexOf(other) < seen.indexOf(one))) continue;
      violations.push({
        rule: 'not-a-register',
        what: `${film} was ${one.value} from ${one.fromMs} to ${one.toMs}, but ${other.value} within that time`,
        operations: [],
      });
    }
  }
  return violations;
}

/** Checks that once a session with a token has seen a value replaced, it never sees that value again, at any level. */
function sessionValuesWentBack({ film, reads, isNeverRemoved }: Register): Violation[] {
  if (!isNeverRemoved) return [];
  const violations: Violation[] = [];
  for (const own of Map.groupBy(
    reads.filter(({ keptToken }) => keptToken === true),
    ({ session }) => session,
  ).values()) {
    const replaced = new Set<string | undefined>();
    let last: string | undefined;
    for (const read of own) {
      const value = shown(read, film);
      if (value !== last) replaced.add(last);
      if (replaced.has(value))
        violations.push({
          rule: 'session-went-back',
          what: `${film} is ${value} in ${read.id} again, after another value`,
          operations: [read.id],
        });
      last = value;
    }
  }
  return violations;
}

/** Returns the time at which each value became known, in ms. */
function knownFrom({ film, writes, reads }: Pick<Register, 'film' | 'writes' | 'reads'>): Map<string, number> {
  const known = new Map<string, number>();
  const note = (value: string | undefined, atMs: number): void => {
    if (value !== undefined) known.set(value, Math.min(known.get(value) ?? Infinity, atMs));
  };
  for (const write of writes) note(write.value, lastEffectMs(write));
  for (const read of reads) if (isQuorum(read)) note(shown(read, film), read.endMs!);
  return known;
}

const shown = (read: ReadOperation, film: string): string | undefined => read.values![film];
