/** The two files that operators supply: saved erasure records, and the ids of users to erase. */
import { ID_PATTERN, LIST_NAME_PATTERN } from '@app/contracts';
import type { Erasure } from './erasure-rows.js';
import { partsOfSubject, subjectOf } from './subjects.js';

/** The erasure of a user, as the REST API shows it. */
export const erasureView = ({ user, erasedAtMs }: Erasure): { userId: string; erasedAt: string } => ({
  userId: user,
  erasedAt: new Date(erasedAtMs).toISOString(),
});

/** One list has no `userId`, because an earlier release would take its record for the erasure of the whole user. */
interface SubjectView {
  readonly userId?: string;
  readonly groupId?: string;
  readonly list?: { readonly name: string; readonly userId?: string; readonly groupId?: string };
}

export function subjectView(subject: string): SubjectView {
  const { id, isGroup, list: name } = partsOfSubject(subject);
  const owner = isGroup ? { groupId: id } : { userId: id };
  return name === undefined ? owner : { list: { name, ...owner } };
}

/** Any erasure, as `--json` and a saved file show it. */
export const savedErasure = (erasure: Erasure): SubjectView & { erasedAt: string } => ({
  ...subjectView(erasure.user),
  erasedAt: erasureView(erasure).erasedAt,
});

const ID_EXPECTED = 'expected a user id of 1 to 128 characters from A-Z a-z 0-9 . _ ~ -';
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

/**
 * Parses erasures in the form of `savedErasure`, given as a JSON array or as one object per line.
 * @throws Error that names the first invalid record
 */
export function parseErasures(content: string): Erasure[] {
  const text = content.trim();
  // A failed command leaves an empty file, which must not be mistaken for a cluster without erasures.
  if (text === '') throw new Error('the file is empty; a file without records contains []');
  const records = text.startsWith('[')
    ? (jsonOf(text, 'the file') as unknown[])
    : linesOf(text).map(({ line, number }) => jsonOf(line, `line ${number}`));
  return records.map((record, index) => {
    const { list, erasedAt } = Object(record) as Record<string, unknown>;
    const { userId, groupId, name } = Object(list ?? record) as Record<string, unknown>;
    const [id, isGroup] = [userId ?? groupId, userId === undefined && groupId !== undefined];
    if (typeof id !== 'string' || !ID_PATTERN.test(id))
      throw new Error(`${isGroup ? 'groupId' : 'userId'} of record ${index + 1}: ${ID_EXPECTED}`);
    if (list && (typeof name !== 'string' || !LIST_NAME_PATTERN.test(name.replace(/^user-(?:sets|maps)\./, ''))))
      throw new Error(`list of record ${index + 1}: expected the name of a list`);
    const user = subjectOf({ id, isGroup }, list ? (name as string) : undefined);
    const erasedAtMs = typeof erasedAt === 'string' && TIME.test(erasedAt) ? Date.parse(erasedAt) : NaN;
    if (erasedAtMs > 0) return { user, erasedAtMs };
    throw new Error(`erasedAt of record ${index + 1}: expected a time such as 2026-12-24T18:00:00.000Z`);
  });
}

/**
 * Parses one user id per line, which may be in double quotes. Empty lines and lines that start with # are skipped.
 * @throws Error that names the first invalid line
 */
export function parseUserIds(content: string): string[] {
  return linesOf(content)
    .filter(({ line }) => !line.startsWith('#'))
    .map(({ line, number }) => {
      const id = line.replace(/^"(.*)"$/, '$1');
      if (ID_PATTERN.test(id)) return id;
      throw new Error(`line ${number} is ${JSON.stringify(line.slice(0, 140))}: ${ID_EXPECTED}`);
    });
}

const linesOf = (text: string): { line: string; number: number }[] =>
  text
    .split(/\r\n|\r|\n/)
    .map((line, index) => ({ line: line.trim(), number: index + 1 }))
    .filter(({ line }) => line !== '');

function jsonOf(text: string, where: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new Error(`${where} is not valid JSON`, { cause });
  }
}
