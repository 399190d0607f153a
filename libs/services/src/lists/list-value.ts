/** Encodes the values of a declared list as a version byte (1), followed by the output of the list's schema as JSON. */
import { z } from 'zod';
import { checkJsonDepth, LIST_VALUE_MAX_BYTES, TriptychError } from '@app/contracts';
import { parsed } from '../client/call-steps.js';
import type { ListDeclaration } from './list-declaration.js';
import { storedForm, upgradedInput, upgradedValue, withAsRead } from './list-upgrade.js';
import { requireLossless } from './lossless-value.js';

const VERSION = 1;
const NO_VALUE = z.undefined({ error: 'this list has no values' });

/** @throws TriptychError REQUEST_INVALID, STORE_VALUE_TOO_LARGE, or INTERNAL if the schema cannot read back its own output */
export function encodeValue(declaration: ListDeclaration, sent: unknown): Uint8Array {
  const { name, list } = declaration;
  checkJsonDepth(sent, `the value for ${name}`);
  const input = upgradedInput(list, sent);
  const output = parsed(list.value ?? NO_VALUE, input, 'REQUEST_INVALID', `the value for ${name}`);
  const json = jsonOf(storedForm(list, output));
  const size = Buffer.byteLength(json);
  if (size > LIST_VALUE_MAX_BYTES) {
    const message = `the value for ${name} has ${size} bytes as JSON, but the limit is ${LIST_VALUE_MAX_BYTES}`;
    throw new TriptychError('STORE_VALUE_TOO_LARGE', message, { max: LIST_VALUE_MAX_BYTES });
  }
  requireLossless(list.value, input, output, 'value');
  const bytes = storedJson(json);
  if (jsonOf(storedForm(list, decodeValue(declaration, bytes))) === json) return bytes;
  throw new TriptychError('INTERNAL', `the value schema of ${name} must accept its own output as JSON, unchanged`);
}

/** Returns null if the value is unreadable or does not fit the schema, so that the item itself is still listed. */
export function decodeValue({ list }: ListDeclaration, bytes: Uint8Array, onUnreadable?: () => void): unknown {
  if (list.value === undefined) return null;
  try {
    const json = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8', 1);
    const stored: unknown = JSON.parse(json);
    const { success, data } = list.value.safeParse(list.upgrade === undefined ? stored : upgradedValue(list, stored));
    // An omitted value is stored as null.
    if (bytes[0] === VERSION && (success || stored === null))
      return (list.upgrade === undefined ? data : withAsRead(list, data)) ?? null;
  } catch {
    // Reported below.
  }
  onUnreadable?.();
  return null;
}

/** Encodes JSON without checking it. */
export const storedJson = (json: string): Uint8Array => Buffer.from(String.fromCharCode(VERSION) + json);

const jsonOf = (value: unknown): string => JSON.stringify(value ?? null);
