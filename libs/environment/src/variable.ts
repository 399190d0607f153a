/** A setting that is read from text, and described by what is expected when it is wrong or missing. */
import { z } from 'zod';

/** @param expected completes the sentence "expected ..."   @param read returns undefined if the text is wrong */
export const variable = <T>(expected: string, read: (text: string) => T | undefined) =>
  z.string({ error: expected }).transform((text, context) => {
    const value = read(text);
    if (value !== undefined) return value;
    context.addIssue({ code: 'custom', message: expected });
    return z.NEVER;
  });
