/** Checks the `Consistency-Achieved` header against the replica count that a level requires and the processes that were down. */
import type { Level } from './history.js';
import type { Violation } from './violation.js';

export interface Claim {
  readonly id: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly asked: Level;
  readonly allowed: Level | null;
  readonly level: string;
  /** `replicas` and `copies` are null if the engine does not report them. */
  readonly replicas: number | null;
  readonly copies: number | null;
  readonly zones: readonly string[];
  readonly isFallback: boolean;
  readonly node: string | null;
}

/** A period during which a whole zone, or a set of nodes, was down. */
export interface Absence {
  readonly zone: string | null;
  readonly nodes: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
}

/** Parses `quorum; replicas=2/3; zones=zone-a,zone-b; ... fallback=no; ...`. Returns null if the text is malformed. */
export function readAchieved(text: string): Pick<Claim, 'level' | 'replicas' | 'copies' | 'zones' | 'isFallback'> | null {
  const [level, ...parts] = text.split(';').map((part) => part.trim());
  const fields = new Map(parts.map((part) => part.split('=', 2) as [string, string]));
  const zones = (fields.get('zones') ?? '').split(',').filter((zone) => zone !== '');
  if (level === undefined || level === '' || !fields.has('fallback')) return null;
  const claim = { level: level.toUpperCase(), zones, isFallback: fields.get('fallback') === 'yes' };
  const counts = fields.get('replicas');
  if (counts === undefined) return { ...claim, replicas: null, copies: null };
  const [replicas, copies] = counts.split('/').map(Number);
  return Number.isInteger(replicas) && Number.isInteger(copies) ? { ...claim, replicas: replicas!, copies: copies! } : null;
}

/** Returns the minimum number of replicas for a level. A session read needs only one. */
function neededBy(level: string, copies: number): number {
  switch (level) {
    case 'ALL':
      return copies;
    case 'QUORUM':
    case 'EACH_QUORUM':
    case 'LINEARIZABLE':
      return Math.floor(copies / 2) + 1;
    case 'TWO':
      return 2;
    case 'ANY':
      return 0;
    default:
      return 1;
  }
}

/** Reports claims with too few replicas, a level that was not allowed, or a zone or node that was down for the whole request. */
export function checkClaims(claims: readonly Claim[], absences: readonly Absence[]): Violation[] {
  return claims.flatMap((claim) => {
    const fault = faultOf(claim, absences);
    return fault === null ? [] : [{ rule: 'false-claim', what: `${claim.id}: ${fault}`, operations: [claim.id] } as const];
  });
}

function faultOf(claim: Claim, absences: readonly Absence[]): string | null {
  const { level, replicas, copies, zones, asked, allowed, isFallback, node } = claim;
  if (replicas !== null && copies !== null) {
    if (replicas < neededBy(level, copies)) return `claims ${level} on ${replicas} of ${copies} replicas`;
    if (replicas > copies) return `claims ${replicas} of ${copies} replicas`;
    if (new Set(zones).size > replicas) return `names ${zones.join()} and ${replicas} replicas`;
  }
  if (isFallback ? level !== allowed : level !== asked)
    return `asked for ${asked}${allowed === null ? '' : `, ${allowed}`} but claims ${level}${isFallback ? ' by fallback' : ''}`;
  const away = absences.filter(({ fromMs, toMs }) => fromMs < claim.startMs && claim.endMs < toMs);
  const dead = zones.find((zone) => away.some((absence) => absence.zone === zone));
  if (dead !== undefined) return `names ${dead}, which was dead`;
  if (node !== null && away.some(({ nodes }) => nodes.includes(node))) return `names ${node} as coordinator, which was dead`;
  return null;
}
