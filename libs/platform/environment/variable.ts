import { z } from 'zod';

/**
 * Returns the schema of a variable that is parsed from text.
 * @param expected completes the sentence "expected ..." in errors, and appears in the configuration reference
 * @param read returns undefined if the text is invalid
 */
export const variable = <T>(expected: string, read: (text: string) => T | undefined) =>
  z.string({ error: expected }).transform((text, context) => {
    const value = read(text);
    if (value !== undefined) return value;
    context.addIssue({ code: 'custom', message: expected });
    return z.NEVER;
  });
