/** Schemas that several routes share. */
import { z } from 'zod';
import { ID_PATTERN } from '@app/contracts';
import { CURSOR_MAX_LENGTH } from '../request/cursor.js';

/** Makes strict schemas list the known keys in their errors. The default zod message names only the unknown key. */
z.config({
  customError: ({ code, inst, ...issue }) => {
    const { shape } = (inst as z.ZodObject | undefined) ?? {};
    if (code !== 'unrecognized_keys' || shape === undefined) return undefined;
    return `unknown: ${(issue['keys'] as string[]).join(', ')}; known: ${Object.keys(shape).join(', ') || 'none'}`;
  },
});

export const PAGE_LIMIT_DEFAULT = 50;
export const PAGE_LIMIT_MAX = 500;

/** The schema of a user, film or item id: 1 to 128 letters, digits, `.`, `_`, `~` or `-`, other than `.` and `..`. */
export const Id = z.string().regex(ID_PATTERN, 'must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, and not "." or ".."');

/** The schema of the paging query: `limit` (1 to 500, default 50) and an optional `cursor`. It rejects other parameters. */
export const Page = z.strictObject({
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(PAGE_LIMIT_MAX)
    .default(PAGE_LIMIT_DEFAULT)
    .describe('Maximum number of items on the page.'),
  cursor: z
    .string()
    .min(1)
    .max(CURSOR_MAX_LENGTH)
    .optional()
    .describe('The `nextCursor` of the previous page. Omit it to get the first page.'),
});
export type Page = z.output<typeof Page>;

/** The schema of a page's `nextCursor`: an opaque string, or null on the last page. */
export const NextCursor = z.string().nullable().describe('Pass it as `cursor` to get the next page. Null on the last page.');

/**
 * An object with one field. Its description uses `minProperties` in place of the equivalent `required`, because some generators
 * merge the alternatives of a union into one class, which would then require both `before` and `after`.
 */
const beside = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape).meta({ required: undefined, minProperties: 1 });

/** Such a class sends null for the field that is not set. */
const withoutNulls = (position: unknown): unknown =>
  typeof position === 'object' && position !== null
    ? Object.fromEntries(Object.entries(position).filter(([, id]) => id !== null))
    : position;

/** Returns the schema of a position in an ordered list of films or other items. */
export const positionOf = (noun: string) =>
  z
    .preprocess(
      withoutNulls,
      z.union([z.literal('first'), z.literal('last'), beside({ before: Id }), beside({ after: Id })], {
        error: `must be "first", "last", {"before": ${noun}} or {"after": ${noun}}`,
      }),
    )
    .describe(
      `Where to put the ${noun}. ${/^[aeiou]/.test(noun) ? 'An' : 'A'} ${noun} named in \`before\` or \`after\` must be in the list.`,
    );

export const UserPath = z.strictObject({ userId: Id });
export type UserPath = z.output<typeof UserPath>;

/** Accepts both `ids=a,b` and `ids=a&ids=b`, because some generated clients can send only the latter. */
const splitIds = (ids: unknown): string[] =>
  String(ids)
    .split(',')
    .map((id) => id.trim())
    .filter((id) => id !== '');

/** Returns the schema of an optional query parameter with 1 to `max` ids. */
export const idList = (max: number, description: string) =>
  z
    .preprocess(splitIds, z.array(Id).min(1).max(max, `must be at most ${max} ids`))
    .optional()
    .meta({ description, 'x-comma-separated': true });
