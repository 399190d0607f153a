import type { Evidence } from './evidence.js';

/** Returns the users whose lists differ between gateways or nodes, or have a missing, unreadable or non-voting copy. */
export function divergentLists({
  lists,
  copies,
  copiesBefore,
}: Pick<Evidence, 'lists' | 'copies' | 'copiesBefore'>): ReadonlySet<string> {
  // A node that did not respond before the run may not be a replica.
  const holders = new Map(
    copiesBefore.map(({ user, digests }) => [user, [...digests.keys()].filter((node) => digests.get(node) !== null)]),
  );
  const seen = lists.map(({ user, films }) => ({ user, each: films.map((list) => list?.join() ?? null) }));
  const held = copies.map(({ user, digests }) => ({
    user,
    each: [...new Set([...(holders.get(user) ?? []), ...digests.keys()])].map((node) => digests.get(node) ?? null),
  }));
  return new Set(
    [...seen, ...held].filter(({ each }) => each.some((one) => one === null || one !== each[0])).map(({ user }) => user),
  );
}
