/** The parts of the schemas of batches and clears that all lists share. */
import { z } from 'zod';
import { BATCH_ITEMS_MAX } from '@app/contracts';
import { BATCH_TOKEN_MAX_LENGTH } from '@app/list-store';

/** What a list holds, for messages and descriptions. */
type Noun = string;

/** Null and false are treated as absent, because typed clients send every field. */
export interface BatchBody<Add> {
  readonly add?: readonly Add[] | null;
  readonly remove?: readonly string[] | null;
  readonly clear?: boolean | null;
  readonly device?: string | null;
  readonly retryToken?: string | null;
}

/** The length is checked first, so that an oversized array is rejected without validating its entries. */
export const batchArray = <Element extends z.ZodType>(element: Element, noun: Noun) =>
  z
    .preprocess((all, context) => {
      if (Array.isArray(all) && all.length > BATCH_ITEMS_MAX) context.addIssue(`must have at most ${BATCH_ITEMS_MAX} ${noun}s`);
      return all;
    }, z.array(element).max(BATCH_ITEMS_MAX))
    .nullish();

/**
 * @param id the schema's name in the OpenAPI description
 * @param fields `add`, `remove` and any fields of the list's own
 */
export function batchBody<Add>(
  id: string,
  noun: Noun,
  { add, remove, ...own }: z.ZodRawShape,
  idOf: (add: Add) => string,
): z.ZodType<BatchBody<Add>> {
  const body = z.strictObject({
    add,
    remove,
    clear: z.boolean().nullish().describe(`Removes every ${noun}. It cannot be combined with ${noun}s in \`add\` or \`remove\`.`),
    ...own,
    retryToken: z
      .string()
      .max(BATCH_TOKEN_MAX_LENGTH)
      .nullish()
      .describe('The `retryToken` from the error of an earlier attempt. The rest of the body must be unchanged.'),
  }) as z.ZodType<BatchBody<Add>>;
  return body
    .superRefine(({ add, remove, clear }, context) => {
      const count = (add?.length ?? 0) + (remove?.length ?? 0);
      const removed = new Set(remove);
      const inBoth = add?.map(idOf).find((item) => removed.has(item));
      if (!add && !remove && !clear) context.addIssue('the body must have "add", "remove" or "clear": true');
      else if (clear && count > 0) context.addIssue('"clear" cannot be combined with "add" or "remove"; send two requests');
      else if (count > BATCH_ITEMS_MAX)
        context.addIssue(`"add" and "remove" may have ${BATCH_ITEMS_MAX} ${noun}s together, but have ${count}`);
      else if (inBoth !== undefined) context.addIssue(`${inBoth} is in both "add" and "remove"`);
    })
    .meta({
      id,
      description: `Needs \`add\`, \`remove\` or \`"clear": true\`. The two arrays may have up to 500 ${noun}s in total, and no ${noun} may be in both.`,
      not: { properties: { add: { enum: [null] }, remove: { enum: [null] }, clear: { enum: [null, false] } } },
    });
}

/** Returns the fields of one result, besides its id. `field` names the entry. */
export const resultFields = (noun: Noun, field: string, entry: z.ZodType): z.ZodRawShape => ({
  result: z.enum(['added', 'present', 'removed', 'absent', 'rejected']),
  [field]: entry.optional().describe('The entry in the list, or for `removed`, the entry that was removed.'),
  error: z.strictObject({ code: z.string(), detail: z.string() }).optional().describe(`Why the ${noun} was rejected.`),
});

/** One object instead of a union, which generated clients handle poorly. */
export const batchResponse = (id: string, noun: Noun, result: z.ZodType): z.ZodType =>
  z
    .strictObject({
      results: z
        .array(result)
        .optional()
        .describe('One result for each entry of `add`, and then of `remove`. Absent for a clear.'),
      removed: z.int().min(0).optional().describe(`The number of ${noun}s that a clear removed.`),
    })
    .meta({ id });
