/** Decides whether the response of a custom route is right: by the route's `expect`, and by its output schema. */
import { z } from 'zod';
import type { HttpAnswer } from '@app/client/core';
import { parseJson } from './checked-list.js';
import { excerptOf } from './finding.js';

/** `json`, `without` and `text` may contain {user} and {film}. The first two are JSON. */
export interface Expectation {
  readonly status?: number | undefined;
  readonly json?: string | undefined;
  readonly without?: string | undefined;
  readonly text?: string | undefined;
}

export interface OutputSchema {
  /** A JSON Schema of the body. */
  readonly schema: object;
  /** The successful statuses that the description gives another body, or none. */
  readonly otherStatuses: readonly number[];
  /** The member in which the application's interceptor wraps its responses. */
  readonly envelope?: string | undefined;
}

const validators = new WeakMap<OutputSchema, z.ZodType>();

/** @throws Error if the schema cannot be converted */
export function validatorOf(output: OutputSchema): z.ZodType {
  if (!validators.has(output)) validators.set(output, z.fromJSONSchema(output.schema as z.core.JSONSchema.JSONSchema));
  return validators.get(output)!;
}

/**
 * Returns what is wrong with a response whose status the route accepts, or null if nothing is.
 * @param filled replaces the placeholders
 */
export function problemOf(
  { expect = {}, output }: { readonly expect?: Expectation | undefined; readonly output?: OutputSchema | undefined },
  { status, body, headers }: Pick<HttpAnswer, 'status' | 'body'> & Partial<Pick<HttpAnswer, 'headers'>>,
  filled: (template: string) => string,
): string | null {
  const { json, without, text } = expect;
  if (status !== (expect.status ?? status)) return `has the status ${status} instead of ${expect.status}`;
  if (status >= 300 && expect.status === undefined) return null;
  const shown = body === '' ? 'an empty body' : excerptOf(body);
  if (text !== undefined && !body.includes(filled(text))) return `lacks the text ${excerptOf(filled(text))}: ${shown}`;
  const hasSchema = output !== undefined && status < 300 && !output.otherStatuses.includes(status);
  if (json === undefined && without === undefined && !hasSchema) return null;
  const value = parseJson(body);
  // A handler's string is sent without quotes, so it may also look like JSON.
  const mayBeText = headers?.['content-type']?.startsWith('text/') || (body !== '' && typeof value !== 'object');
  const isRightText = hasSchema && mayBeText && validatorOf(output).safeParse(body).success;
  if (value === undefined && (!isRightText || (json ?? without) !== undefined)) return `is not JSON: ${shown}`;
  if (json !== undefined && !contains(value, JSON.parse(filled(json)))) return `lacks ${excerptOf(filled(json))}: ${shown}`;
  if (without !== undefined && contains(value, JSON.parse(filled(without)))) return `has ${excerptOf(filled(without))}: ${shown}`;
  if (!hasSchema || isRightText) return null;
  const validator = validatorOf(output);
  const [issue] = validator.safeParse(value).error?.issues ?? [];
  if (issue === undefined || (output.envelope !== undefined && validator.safeParse(Object(value)[output.envelope]).success))
    return null;
  return `does not match its output schema (${excerptOf([...issue.path, issue.message].join(': '))}): ${shown}`;
}

/** An object may have further fields, and an array further elements, in any order. */
function contains(value: unknown, part: unknown): boolean {
  if (typeof part !== 'object' || part === null) return value === part;
  if (Array.isArray(part)) return Array.isArray(value) && part.every((wanted) => value.some((one) => contains(one, wanted)));
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return Object.entries(part).every(([key, wanted]) => contains((value as Record<string, unknown>)[key], wanted));
}
