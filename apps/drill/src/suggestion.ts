import leven from 'leven';

/** Returns "did you mean X?" if one of `known` is close to a misspelt name, and otherwise lists all of them. */
export function suggestion(name: string, known: readonly string[]): string {
  const typed = normalized(name);
  const [closest] = known
    .map((candidate) => ({ candidate, distance: leven(typed, normalized(candidate)) }))
    .filter(({ candidate, distance }) => distance <= Math.max(2, candidate.length / 3) && distance < candidate.length)
    .sort((a, b) => a.distance - b.distance);
  // A name may also lack its prefix or its unit, as "p99" does.
  const meant = closest?.candidate ?? known.find((candidate) => typed.length > 2 && normalized(candidate).includes(typed));
  return meant === undefined ? `expected one of ${known.join(', ')}` : `did you mean ${JSON.stringify(meant)}?`;
}

/** Whether `name` differs from `known` by at most two letters, and does not add a word to it as "zone-kill-b" does. */
export const isMisspelling = (name: string, known: string): boolean =>
  name.split('-').length <= known.split('-').length && leven(normalized(name), normalized(known)) <= 2;

const LETTERS_COMPARED = 100;
const normalized = (name: string): string =>
  name
    .slice(0, LETTERS_COMPARED)
    .toLowerCase()
    .replace(/[\s._-]/g, '');
