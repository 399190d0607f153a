/**
 * A dot identifies one operation on one row. It consists of the actor that created the operation, and that actor's counter for
 * the row. An actor is one run of a node, identified by 16 random hex digits. Clients are never actors, so the number of actors
 * is bounded by the replicas and their restarts.
 *
 * An actor must never reuse a counter within a row (row model, F10). A node therefore picks a new actor on every start, and for
 * any row that it finds damaged. Keeping the old actor would save 12 bytes per restart and row. However, PREPARE would then have
 * to make each counter durable before responding, because a prepared delta may be committed hours later.
 * Source: Preguiça et al., Dotted Version Vectors (2012).
 */
export type ActorId = string & { readonly __brand: 'ActorId' };

export interface Dot {
  readonly actor: ActorId;
  /** Starts at 1 for each actor and row. Always below 2^53. */
  readonly counter: number;
}

/** The highest counter that a node mints, or accepts from a client. */
export const COUNTER_MAX = 2 ** 48;

/** A decree's actor consists of this prefix, a digit for the lane, and the region's tag. Rows and tokens hold it, so it is fixed. */
export const DECREE_PREFIX = 'fffffff';

/**
 * Never returns the actor of a decree.
 * @param bytes 8 random bytes
 */
export const actorIdFrom = (bytes: Uint8Array): ActorId => {
  const hex = Buffer.from(bytes).toString('hex');
  return (hex.startsWith(DECREE_PREFIX) ? `e${hex.slice(1)}` : hex) as ActorId;
};

export const sameDot = (a: Dot, b: Dot): boolean => a.counter === b.counter && a.actor === b.actor;

export function compareDots(a: Dot, b: Dot): number {
  if (a.actor !== b.actor) return a.actor < b.actor ? -1 : 1;
  return a.counter - b.counter;
}

export const dotText = (dot: Dot): string => `${dot.actor}:${dot.counter}`;

/** Up to this many dots, a search is faster than a set. */
const FEW_DOTS = 16;

/** Returns a test for membership in `dots`. A hot item has hundreds of versions, so nested searches would take quadratic time. */
export function isAmong(dots: readonly Dot[]): (dot: Dot) => boolean {
  if (dots.length <= FEW_DOTS) return (dot) => dots.some((other) => sameDot(other, dot));
  const texts = new Set(dots.map(dotText));
  return (dot) => texts.has(dotText(dot));
}

/** Returns the first occurrence of each dot. */
export const distinctDots = (dots: readonly Dot[]): Dot[] => [...new Map(dots.map((dot) => [dotText(dot), dot])).values()];
