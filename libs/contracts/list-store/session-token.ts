/**
 * A session token records what a session has seen of each row, in at most 1 KiB, and travels with the session's requests.
 * Gateways store no session state, so any gateway in any zone can continue a session. The token is signed for its principal,
 * because a forged token could demand data that no replica has and force a quorum to search for it. Only the engine interprets
 * `seen` and decides what to forget when the token is full (session-memory.ts).
 *
 * Layout: version 1, the `forgotten` byte, and then for each row an 8-byte id, a 2-byte big-endian length and the `seen` bytes.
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
    /** Provided by the engine that the session uses. */
    readonly memory: SessionMemory,
    private readonly seen: SeenRows,
  ) {}

  /** Creates the token for a new session. */
  static begin(memory: SessionMemory): SessionToken {
    return new SessionToken(memory, { rows: [], forgotten: 0 });
  }

  /** @throws TriptychError SESSION_TOKEN_INVALID unless the token was sealed for this principal */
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

  /** Returns the `seen` to send with a request for the row, or undefined if the session has not accessed the row. */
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

  /** Returns a new token that records a reply for the row. */
  after(key: RowKey, seen: Uint8Array): SessionToken {
    const id = this.memory.rowId(key);
    let next: SeenRows = {
      rows: [{ id, seen }, ...this.seen.rows.filter((each) => each.id !== id)],
      forgotten: this.seen.forgotten,
    };
    for (let byteCount = byteCountOf(next.rows); byteCount > MAX_BYTES;) {
      next = this.memory.forgetSome(next);
      const left = byteCountOf(next.rows);
      assert(left < byteCount, 'forgetSome must reduce the size of the session token');
      byteCount = left;
    }
    return new SessionToken(this.memory, next);
  }

  /** Returns the token as base64url, at most SESSION_TOKEN_MAX_LENGTH characters long. */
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
