/** The rules for which films a list contains. Operations are concurrent unless one completed before the other began. */
import { isQuorum, lastEffectMs, type ReadOperation, type WriteOperation } from './history.js';
import type { Violation } from './violation.js';

interface Answered {
  readonly id: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** A completed quorum read. `films` is a set because every check looks up every film. */
export interface QuorumRead extends Answered {
  readonly films: ReadonlySet<string>;
}

export interface Lists {
  /** Ordered by completion time. */
  readonly reads: readonly QuorumRead[];
  readonly writesByFilm: ReadonlyMap<string, readonly WriteOperation[]>;
}

/** Selects the quorum reads from completed reads, ordered by completion time. */
export function quorumReadsOf(reads: readonly ReadOperation[]): QuorumRead[] {
  return reads
    .filter(isQuorum)
    .map(({ id, startMs, endMs, films }) => ({ id, startMs, endMs: endMs!, films: new Set(films) }))
    .sort((a, b) => a.endMs - b.endMs);
}

/** Checks that quorum reads show an acknowledged add, unless a remove may have taken effect since the add began. */
export function addsLost({ reads, writesByFilm }: Lists): Violation[] {
  return [...writesByFilm].flatMap(([film, writes]) => {
    const without = reads.filter(({ films }) => !films.has(film));
    return contradictions(acknowledged(writes, 'add'), without, writes, 'remove').map(([add, read]) => {
      return {
        rule: 'add-lost',
        what: `${film} is missing in ${read.id}, though ${add.id} was acknowledged before`,
        operations: [add.id, read.id],
      } as const;
    });
  });
}

/** Checks that quorum reads after an acknowledged remove omit the film, unless an add may have taken effect since it began. */
export function removedCameBack({ reads, writesByFilm }: Lists): Violation[] {
  return [...writesByFilm].flatMap(([film, writes]) => {
    const showing = reads.filter(({ films }) => films.has(film));
    return contradictions(acknowledged(writes, 'remove'), showing, writes, 'add').map(([remove, read]) => {
      return {
        rule: 'removed-came-back',
        what: `${film} is in ${read.id}, though ${remove.id} was acknowledged before`,
        operations: [remove.id, read.id],
      } as const;
    });
  });
}

/**
 * Checks that quorum reads are monotonic. A film may disappear between two reads only if a remove could have taken effect after
 * the first read began and before the second completed. Likewise, it may appear only if an add could have.
 */
export function readsWentBack({ reads, writesByFilm }: Lists): Violation[] {
  return [...writesByFilm].flatMap(([film, writes]) => {
    const [showing, without] = [reads.filter(({ films }) => films.has(film)), reads.filter(({ films }) => !films.has(film))];
    const gone = contradictions(showing, without, writes, 'remove').map(([first, second]) => {
      return {
        rule: 'read-went-back',
        what: `${film} is in ${first.id}, not in the later ${second.id}, with no remove between`,
        operations: [first.id, second.id],
      } as const;
    });
    const back = contradictions(without, showing, writes, 'add').map(([first, second]) => {
      return {
        rule: 'read-went-back',
        what: `${film} is in ${second.id}, not in the earlier ${first.id}, with no add between`,
        operations: [first.id, second.id],
      } as const;
    });
    return [...gone, ...back];
  });
}

/**
 * Checks that each change has a separate cause: one remove per disappearance of a film, and one add per reappearance. The checks
 * above compare pairs of responses, so they would let one write with an unknown outcome explain every later change, although a
 * write takes effect at most once.
 *
 * Both reads and acknowledged writes count as observations. Overlapping operations have no known order, so after each change,
 * only operations that began after the change was observed are considered.
 */
export function changesWithoutCause({ reads, writesByFilm }: Lists): Violation[] {
  const violations: Violation[] = [];
  for (const [film, writes] of writesByFilm) {
    const observations = [
      ...reads.map((read) => ({ answer: read, isThere: read.films.has(film), rule: 'read-went-back' }) as const),
      ...acknowledged(writes, 'add').map((answer) => ({ answer, isThere: true, rule: 'add-lost' }) as const),
      ...acknowledged(writes, 'remove').map((answer) => ({ answer, isThere: false, rule: 'removed-came-back' }) as const),
    ].sort((a, b) => a.answer.endMs - b.answer.endMs);
    const causes = { add: new UnusedWrites(writes, 'add'), remove: new UnusedWrites(writes, 'remove') };
    let [isThere, knownMs, past] = [false, -Infinity, 0];
    /** The latest-starting completed observation of the current state, which leaves the narrowest window for a change. */
    let last: (typeof observations)[number] | null = null;
    for (const next of observations) {
      if (next.isThere === isThere || next.answer.startMs <= knownMs) continue;
      for (; observations[past]!.answer.endMs < next.answer.startMs; past++) {
        const ended = observations[past]!;
        if (ended.isThere === isThere && ended.answer.startMs >= (last?.answer.startMs ?? -Infinity)) last = ended;
      }
      const kind = isThere ? 'remove' : 'add';
      if (!causes[kind].take(last?.answer.startMs ?? -Infinity, next.answer.endMs) && last !== null) {
        const what = `${film} is ${isThere ? 'gone' : 'there'} in ${next.answer.id} after ${last.answer.id}, but every possible ${kind} already explains an earlier change`;
        violations.push({ rule: last.rule, what, operations: [last.answer.id, next.answer.id] });
      }
      [isThere, knownMs, last] = [next.isThere, next.answer.endMs, null];
    }
  }
  return violations;
}

/** Checks that no read, at any level, shows a film twice. */
export function shownTwice(reads: readonly ReadOperation[]): Violation[] {
  return reads
    .filter(({ films }) => new Set(films).size !== films.length)
    .map(({ id }) => ({ rule: 'shown-twice', what: `${id} shows a film twice`, operations: [id] }) as const);
}

/** Checks that a read, at any level, shows a film only if an add that was not rejected began before the read completed. */
export function fromNowhere(
  reads: readonly ReadOperation[],
  writesByFilm: ReadonlyMap<string, readonly WriteOperation[]>,
): Violation[] {
  const violations: Violation[] = [];
  for (const read of reads) {
    for (const film of new Set(read.films)) {
      if (writesByFilm.get(film)?.some(({ kind, startMs }) => kind === 'add' && startMs < read.endMs!)) continue;
      violations.push({ rule: 'from-nowhere', what: `${film} is in ${read.id}, but was never added`, operations: [read.id] });
    }
  }
  return violations;
}

const acknowledged = (writes: readonly WriteOperation[], kind: WriteOperation['kind']): (WriteOperation & Answered)[] =>
  writes.filter(
    (write): write is WriteOperation & Answered => write.kind === kind && write.outcome === 'acknowledged' && isQuorum(write),
  );

const begunInOrder = (writes: readonly WriteOperation[], kind: WriteOperation['kind']): WriteOperation[] =>
  writes.filter((write) => write.kind === kind).sort((a, b) => a.startMs - b.startMs);

/**
 * Finds pairs of contradictory responses: the second operation began after the first completed, and no write of the given kind
 * could have taken effect between the start of the first and the end of the second. Only the latest-starting candidate for the
 * first operation is compared, because it leaves the narrowest window for such a write.
 */
function contradictions<T extends Answered>(
  firsts: readonly T[],
  seconds: readonly Answered[],
  writes: readonly WriteOperation[],
  kind: WriteOperation['kind'],
): [T, Answered][] {
  const found: [T, Answered][] = [];
  const causes = begunInOrder(writes, kind);
  const byEnd = firsts.toSorted((a, b) => a.endMs - b.endMs);
  let last: T | null = null;
  let [past, begun, latestMs] = [0, 0, -Infinity];
  for (const second of seconds.toSorted((a, b) => a.startMs - b.startMs)) {
    for (; past < byEnd.length && byEnd[past]!.endMs < second.startMs; past++)
      if (byEnd[past]!.startMs >= (last?.startMs ?? -Infinity)) last = byEnd[past]!;
    for (; begun < causes.length && causes[begun]!.startMs < second.startMs; begun++)
      latestMs = Math.max(latestMs, lastEffectMs(causes[begun]!));
    const isBegunMeanwhile = begun < causes.length && causes[begun]!.startMs < second.endMs;
    if (last !== null && latestMs < last.startMs && !isBegunMeanwhile) found.push([last, second]);
  }
  return found;
}

/** Tracks the adds or the removes of one film. Each write can explain at most one change. */
class UnusedWrites {
  readonly #writes: readonly WriteOperation[];
  #begun = 0;
  /** The latest possible effect time of each write that has begun and is still unused. */
  #latestMs: number[] = [];
  /** Number of unused writes that have begun and can take effect at any later time. */
  #anyTime = 0;

  constructor(writes: readonly WriteOperation[], kind: WriteOperation['kind']) {
    this.#writes = begunInOrder(writes, kind);
  }

  /** Consumes a write that could have taken effect in the period, or returns false. Successive periods must advance in time. */
  take(fromMs: number, toMs: number): boolean {
    for (; this.#begun < this.#writes.length && this.#writes[this.#begun]!.startMs <= toMs; this.#begun++) {
      const latestMs = lastEffectMs(this.#writes[this.#begun]!);
      if (latestMs === Infinity) this.#anyTime++;
      else this.#latestMs.push(latestMs);
    }
    // Use the write with the earliest deadline; the others may explain a later change.
    this.#latestMs = this.#latestMs.filter((latestMs) => latestMs >= fromMs).sort((a, b) => a - b);
    if (this.#latestMs.shift() !== undefined) return true;
    if (this.#anyTime === 0) return false;
    this.#anyTime--;
    return true;
  }
}
