/**
 * A retry token encodes a write with an unknown outcome, so that a client can retry it through any gateway, even if the original
 * gateway is gone. It holds the engine's record of the operation, the request and the expected result. A retry is the same
 * operation however late it comes, so tokens never expire.
 *
 * A recorded operation is enough to perform a write, so the token is signed for one principal (seal.ts). It is not encrypted,
 * since it contains only what its owner wrote.
 *
 * Layout: version 1, then the fields in `fieldsOf` order, each prefixed with a 2-byte big-endian length. test/compatibility/golden/client pins
 * this layout; changing it requires a new version.
 */
import { type FieldChange, type Item, type Operation, type Placement, TriptychError } from '@app/contracts';
import type { PendingWrite } from './list-store.js';
import { firstSecret, seal, sealedMaxBytes, type SealSecret, unseal } from './seal.js';

/** Maximum token length, in characters. A write that does not fit fails without a token, and its outcome remains unknown. */
export const RETRY_TOKEN_MAX_LENGTH = 16 * 1024;

const VERSION = 1;
const DOMAIN = 'triptych retry token';
const FIELD_COUNT = 13;
const FIELD_MAX_BYTES = 0xffff;
const MAX_BYTES = sealedMaxBytes(RETRY_TOKEN_MAX_LENGTH);
const NO_BYTES = new Uint8Array(0);
const END_OF_KEY_ID = Uint8Array.of(0);
const BEFORE_ORIGIN = '\u0001';

/** Returns the base64url token, or null if it would exceed RETRY_TOKEN_MAX_LENGTH. Omits `basis` if that makes the token fit. */
export function sealRetryToken(pending: PendingWrite, principalName: string, secrets: readonly SealSecret[]): string | null {
  const { basis, ...rest } = pending;
  return sealed(pending, principalName, secrets) ?? (basis === undefined ? null : sealed(rest, principalName, secrets));
}

function sealed(pending: PendingWrite, principalName: string, secrets: readonly SealSecret[]): string | null {
  const fields = fieldsOf(pending, firstSecret(secrets).id);
  const bodyBytes = fields.reduce((sum, field) => sum + 2 + field.length, 1);
  if (bodyBytes > MAX_BYTES || fields.some((field) => field.length > FIELD_MAX_BYTES)) return null;
  const bytes = Buffer.alloc(bodyBytes);
  let at = bytes.writeUInt8(VERSION, 0);
  for (const field of fields) {
    at = bytes.writeUInt16BE(field.length, at);
    bytes.set(field, at);
    at += field.length;
  }
  return seal(DOMAIN, principalName, bytes, secrets);
}

/** @throws TriptychError RETRY_TOKEN_INVALID unless sealed for this principal. It gives no reason, to hinder forgery. */
export function openRetryToken(text: string, principalName: string, secrets: readonly SealSecret[]): PendingWrite {
  const body = text.length > RETRY_TOKEN_MAX_LENGTH ? null : unseal(DOMAIN, principalName, text, secrets);
  if (body === null) throw invalid();
  return pendingOf(readFields(body));
}

function fieldsOf({ table, row, item, operation, delta, result, basis, origin }: PendingWrite, keyId: string): Uint8Array[] {
  const head = Buffer.from(origin === undefined ? keyId : keyId + BEFORE_ORIGIN + origin);
  const value = valueOf(operation);
  const defaults = operation.kind === 'update' ? operation.defaults : undefined;
  // The result nearly always contains the added value, so avoid storing the value twice.
  const echo = result !== null && Buffer.compare(result.value, value) === 0;
  const writtenAtMs = Buffer.alloc(8);
  writtenAtMs.writeDoubleBE(result?.writtenAtMs ?? 0);
  return [
    // Earlier releases ignore this field, so the origin and the basis can be appended to it.
    basis === undefined ? head : Buffer.concat([head, END_OF_KEY_ID, basis]),
    Buffer.from(table),
    Buffer.from(row),
    Buffer.from(item),
    Buffer.from(defaults === undefined ? operation.kind : 'upsert'),
    defaults ?? Buffer.from(placementText('placement' in operation ? operation.placement : undefined)),
    value,
    delta,
    Buffer.from(result === null ? 'none' : echo ? 'echo' : 'whole'),
    Buffer.from(result?.item ?? ''),
    Buffer.from(result?.position ?? ''),
    result === null || echo ? NO_BYTES : result.value,
    writtenAtMs,
  ];
}

function valueOf(operation: Operation): Uint8Array {
  if (operation.kind === 'update') return Buffer.from(JSON.stringify(operation.fields.map(({ name, json }) => [name, json])));
  return operation.kind === 'add' ? operation.value : NO_BYTES;
}

function pendingOf(fields: readonly Buffer[]): PendingWrite {
  const [, table, row, item, kind, placement] = fields.map((field) => field.toString('utf8'));
  const [value, delta] = [own(fields[6]), own(fields[7])];
  const keyIdEnd = fields[0]!.indexOf(END_OF_KEY_ID);
  const [, origin] = fields[0]!.toString('utf8', 0, keyIdEnd < 0 ? undefined : keyIdEnd).split(BEFORE_ORIGIN);
  return {
    table: table!,
    row: row!,
    item: item!,
    operation:
      kind === 'upsert'
        ? { kind: 'update', fields: changesIn(value), defaults: own(fields[5]) }
        : operationOf(kind, placementIn(placement!), value),
    delta,
    result: resultOf(fields.slice(8), value),
    ...(origin !== undefined && { origin }),
    ...(keyIdEnd >= 0 && { basis: own(fields[0]!.subarray(keyIdEnd + 1)) }),
  };
}

function operationOf(kind: string | undefined, placement: Placement | undefined, value: Uint8Array): Operation {
  if (kind === 'add') return placement === undefined ? { kind, value } : { kind, value, placement };
  if (kind === 'remove') return { kind };
  if (kind === 'move' && placement !== undefined) return { kind, placement };
  if (kind !== 'update') throw invalid();
  return { kind, fields: changesIn(value) };
}

const changesIn = (value: Uint8Array): FieldChange[] =>
  (JSON.parse(Buffer.from(value).toString()) as [string, string | null][]).map(([name, json]) => ({ name, json }));

function resultOf([kind, item, position, value, writtenAtMs]: readonly Buffer[], echo: Uint8Array): Item | null {
  if (kind?.toString() === 'none') return null;
  if (writtenAtMs?.length !== 8) throw invalid();
  return {
    item: item!.toString('utf8'),
    position: position!.toString('utf8'),
    value: kind?.toString() === 'echo' ? echo : own(value),
    writtenAtMs: writtenAtMs.readDoubleBE(0),
  };
}

function placementText(placement: Placement | undefined): string {
  if (placement === undefined) return '';
  if (typeof placement === 'string') return placement;
  return 'before' in placement ? `before:${placement.before}` : `after:${placement.after}`;
}

function placementIn(text: string): Placement | undefined {
  if (text === '') return undefined;
  if (text === 'first' || text === 'last') return text;
  if (text.startsWith('before:')) return { before: text.slice('before:'.length) };
  if (text.startsWith('after:')) return { after: text.slice('after:'.length) };
  throw invalid();
}

function readFields(body: Buffer): Buffer[] {
  if (body[0] !== VERSION) throw invalid();
  const fields: Buffer[] = [];
  let at = 1;
  while (fields.length < FIELD_COUNT) {
    if (at + 2 > body.length) throw invalid();
    const start = at + 2;
    at = start + body.readUInt16BE(at);
    if (at > body.length) throw invalid();
    fields.push(body.subarray(start, at));
  }
  if (at !== body.length) throw invalid();
  return fields;
}

const own = (field: Buffer | undefined): Uint8Array => Uint8Array.from(field ?? NO_BYTES);
const invalid = (): TriptychError =>
  new TriptychError('RETRY_TOKEN_INVALID', 'the retry token is invalid or belongs to another principal');
