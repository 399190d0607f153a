import { expect } from 'vitest';
import type { ErrorCode } from '../errors.js';
import type { ReasonCode } from '../reason-codes.js';

/**
 * Matches an error by its code and reason code, as in `toThrow(errorWith('ACCESS_DENIED', 'revoked'))`.
 * @param mentions text that the message must contain, such as the name of a node
 */
export const errorWith = (code: ErrorCode, reasonCode: ReasonCode, mentions = ''): Error =>
  expect.objectContaining({ code, reasonCode, message: expect.stringContaining(mentions) });
