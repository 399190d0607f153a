/**
 * What a session has seen, row by row, as one text of at most 1 KiB that travels with its requests. Gateways keep no sessions, so
 * any of them, in any zone, goes on with this one. It is sealed for its principal: a forged token could ask every list for what no
 * replica has, and keep a quorum busy finding that out.
 *
 * The engine alone reads what was seen, and decides what to forget when there is no room (session-memory.ts).
 *
 * Bytes: version 1, what was forgotten of rows that are not listed (0: nothing), then for each row its 8-byte id, a length
 * (2 bytes, big-endian) and what was seen of it.
 */
import { assert, type RowKey, TriptychError } from '@app/contracts';
import { seal, sealedMaxBytes, type SealSecret, unseal } from './seal.js';
import type { SeenRow, SeenRows, SessionMemory } from './session-memory.js';

export const SESSION_TOKEN_MAX_LENGTH = 1024;

const VERSION = 1;
const DOMAIN = 'triptych session token';
const MAX_BYTES = sealedMaxBytes(SESSION_TOKEN_MAX_LENGTH);
const HEAD_BYTES = 2;
const ROW_HEAD_BYTES = 10;
const CROWDED_BYTES = MAX_BYTES / 2;

export class SessionToken {
  private constructor(
    /** Of the engine that the session speaks to. */
    readonly memory: SessionMemory,
    private readonly seen: SeenRows,
  ) {}

  /** Of a new session. */
  static begin(memory: SessionMemory): SessionToken {
    return new SessionToken(memory, { rows: [], forgotten: 0 });
  }

  /** @throws TriptychError SESSION_TOKEN_INVALID for what was not sealed for this principal */
  static open(text: string, principalName: string, secrets: readonly SealSecret[], memory: SessionMemory): SessionToken {
    const body = text.length > SESSION_TOKEN_MAX_LENGTH ? null : unseal(DOMAIN, principalName, text, secrets);
    if (body === null || body[0] !== VERSION) throw invalid();
    const rows: SeenRow[] = [];
    for (let at = HEAD_BYTES; at < body.length;) {
      const end = at + ROW_HEAD_BYTES + body.readUInt16BE(at + 8);
      rows.push({ id: body.readBigUInt64BE(at), seen: body.subarray(at + ROW_HEAD_BYTES, end) });
      at = end;
    }
    return new SessionToken(memory, { rows, forgotten: body[1]! });
  }

  /** What a request about the row is to carry; undefined where the session has not met it. */
  seenOf(key: RowKey): Uint8Array | undefined {
    const {
      memory,
      seen: { rows, forgotten },
    } = this;
    const id = memory.rowId(key);
    const row = rows.find((each) => each.id === id);
    if (row !== undefined) return byteCountOf(rows) < CROWDED_BYTES ? row.seen : memory.whenCrowded(row.seen);
    return forgotten === 0 ? undefined : memory.recall(forgotten);
  }

  /** After a reply about the row. */
  after(key: RowKey, seen: Uint8Array): SessionToken {
    const id = this.memory.rowId(key);
    let next: SeenRows = {
      rows: [{ id, seen }, ...this.seen.rows.filter((each) => each.id !== id)],
      forgotten: this.seen.forgotten,
    };
    for (let byteCount = byteCountOf(next.rows); byteCount > MAX_BYTES;) {
      next = this.memory.forgetSome(next);
      const left = byteCountOf(next.rows);
      assert(left < byteCount, 'a full session token gets shorter with each thing that is forgotten');
      byteCount = left;
    }
    return new SessionToken(this.memory, next);
  }

  /** The text, base64url, at most SESSION_TOKEN_MAX_LENGTH characters. */
  seal(principalName: string, secrets: readonly SealSecret[]): string {
    const { rows, forgotten } = this.seen;
    const body = Buffer.allocUnsafe(byteCountOf(rows));
    let at = body.writeUInt8(VERSION, 0);
    at = body.writeUInt8(forgotten, at);
    for (const { id, seen } of rows) {
      at = body.writeBigUInt64BE(id, at);
      at = body.writeUInt16BE(seen.length, at);
      body.set(seen, at);
      at += seen.length;
    }
    return seal(DOMAIN, principalName, body, secrets);
  }
}

const byteCountOf = (rows: readonly SeenRow[]): number =>
  rows.reduce((sum, { seen }) => sum + ROW_HEAD_BYTES + seen.length, HEAD_BYTES);

const invalid = (): TriptychError =>
  new TriptychError('SESSION_TOKEN_INVALID', 'the session token is invalid or belongs to another principal');
