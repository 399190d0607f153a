/**
 * Decides which process should hold each part. Every process computes this from the same row, and only the lease makes it safe.
 * As in Kafka's cooperative sticky assignor, a part stays with its holder unless the shares differ by more than one.
 */
import { FOLLOWER_PARTS } from '@app/contracts';

export const PARTS: readonly number[] = Array.from({ length: FOLLOWER_PARTS }, (_, part) => part);

export interface Member {
  readonly id: string;
  readonly claims: readonly number[];
  /** A fixed member neither takes nor yields parts. It has stopped renewing, or runs 0.4.0, which chooses its own share. */
  readonly state: 'healthy' | 'failing' | 'leaving' | 'fixed';
}

/** Returns the id of the member that should hold each part, if any should. */
export function assign(members: readonly Member[]): (string | undefined)[] {
  const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const inState = (wanted: Member['state']): Member[] => sorted.filter(({ state }) => state === wanted);
  const healthy = inState('healthy');
  const takers = healthy.length > 0 ? healthy : inState('failing');
  const keepers = [...inState('fixed'), ...takers];
  const holders = PARTS.map((part) => keepers.find(({ claims }) => claims.includes(part))?.id);
  if (takers.length === 0) return holders;

  const shareOf = (id: string): number => holders.filter((holder) => holder === id).length;
  const byShare = (): string[] => takers.map(({ id }) => id).sort((a, b) => shareOf(a) - shareOf(b));
  for (const part of PARTS) holders[part] ??= byShare()[0];
  while (healthy.length > 0) {
    const ids = byShare();
    const [least, most] = [ids[0]!, ids.at(-1)!];
    if (shareOf(most) - shareOf(least) <= 1) break;
    holders[holders.lastIndexOf(most)] = least;
  }
  return holders;
}
