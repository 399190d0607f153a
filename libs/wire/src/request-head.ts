/**
 * The head that precedes a request's payload. Every call has one, so it is encoded by hand, which is faster than msgpack.
 *
 * Layout: time remaining in ms (4 bytes; all ones for no deadline), credit (2), priority (1), principal kind (1), the lengths of
 * the pattern (1), trace id (1) and principal name (2), and then those three strings in UTF-8. The deadline is relative because
 * clocks differ between machines. In a traced request, the trace id is followed by a dash and the caller's span id.
 */
import { TriptychError, type CallContext, type Principal, type Priority } from '@app/contracts';
import { FURTHEST_DEADLINE_MS } from './deadline-queue.js';
import { readUint32, writeUint32 } from './frame.js';
import { textOf } from './wire-error.js';

const PRIORITIES: readonly Priority[] = ['write', 'read', 'prefetch', 'background'];
const PRINCIPAL_KINDS: readonly Principal['kind'][] = ['device', 'service', 'admin'];
const FIXED_BYTES = 12;
/** Strings of up to this many characters are encoded with a loop instead of a native call. */
const SHORT_TEXT = 64;
const NO_DEADLINE = 0xffffffff;
/** The trace id and the span of a traced request. */
const TRACED = /^([0-9a-f]{32})-([0-9a-f]{16})$/;
const TRACED_LENGTH = 49;

/**
 * Returns an upper bound for the size of the request head, in bytes.
 * @throws TriptychError REQUEST_INVALID
 */
export function requestHeadBytes(pattern: string, { traceId, span, principal }: CallContext): number {
  if (typeof traceId !== 'string' || typeof (span ?? '') !== 'string' || typeof principal?.name !== 'string')
    throw new TriptychError('REQUEST_INVALID', 'The call context needs a trace id and a named principal.');
  const spanBytes = span === undefined ? 0 : 1 + span.length;
  return FIXED_BYTES + spanBytes + 3 * (pattern.length + traceId.length + principal.name.length);
}

/**
 * Writes the head at index `at` and returns the index after it.
 * @param timeLeftMs >= 0. It is rounded down, so that the callee never gets more time than the caller has.
 * @param credit the initial number of values that the server may send, 1 to 65535
 * @throws TriptychError REQUEST_INVALID if a string is too long, or the priority or principal kind is unknown
 */
export function writeRequestHead(
  into: Buffer,
  at: number,
  pattern: string,
  context: CallContext,
  timeLeftMs: number,
  credit: number,
): number {
  writeUint32(into, at, timeLeftMs < FURTHEST_DEADLINE_MS ? Math.floor(timeLeftMs) : NO_DEADLINE);
  into[at + 4] = credit >>> 8;
  into[at + 5] = credit;
  const priority = (into[at + 6] = PRIORITIES.indexOf(context.priority));
  const principalKind = (into[at + 7] = PRINCIPAL_KINDS.indexOf(context.principal.kind));
  let end = at + FIXED_BYTES;
  const patternBytes = writeText(into, end, pattern);
  const traceText = context.span === undefined ? context.traceId : `${context.traceId}-${context.span}`;
  const traceBytes = writeText(into, (end += patternBytes), traceText);
  const nameBytes = writeText(into, (end += traceBytes), context.principal.name);
  if (patternBytes > 0xff || traceBytes > 0xff || nameBytes > 0xffff || priority < 0 || principalKind < 0) {
    const { priority: named, principal } = context;
    const details = { patternBytes, traceBytes, nameBytes, priority: textOf(named), principalKind: textOf(principal.kind) };
    throw new TriptychError('REQUEST_INVALID', 'The call context has a field that is too long or invalid.', details);
  }
  into[at + 8] = patternBytes;
  into[at + 9] = traceBytes;
  into[at + 10] = nameBytes >>> 8;
  into[at + 11] = nameBytes;
  return end + nameBytes;
}

/** Writes UTF-8 and returns the byte count. Most strings are short ASCII, for which a loop is faster than a native call. */
function writeText(into: Buffer, at: number, text: string): number {
  const { length } = text;
  if (length > SHORT_TEXT) return into.write(text, at);
  for (let i = 0; i < length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return into.write(text, at);
    into[at + i] = code;
  }
  return length;
}

export interface RequestHead {
  readonly pattern: string;
  readonly context: CallContext;
  readonly credit: number;
  readonly payloadStart: number;
}

/** Must be a power of two. */
const NAMES_KEPT = 64;
/**
 * Caches decoded patterns and principal names, because the same few occur repeatedly. A name's slot is a hash of its length,
 * first byte and last byte.
 */
const names: (string | undefined)[] = new Array<string | undefined>(NAMES_KEPT).fill(undefined);

function nameIn(bytes: Buffer, start: number, end: number): string {
  if (start === end) return '';
  const slot = (31 * (end - start) + 7 * bytes[start]! + bytes[end - 1]!) & (NAMES_KEPT - 1);
  const known = names[slot];
  if (known !== undefined && isTextAt(known, bytes, start, end)) return known;
  const name = bytes.toString('utf8', start, end);
  if (name.length === end - start) names[slot] = name;
  return name;
}

function isTextAt(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}

function withSpan(context: CallContext): CallContext {
  const traced = TRACED.exec(context.traceId);
  return traced === null ? context : { ...context, traceId: traced[1]!, span: traced[2]! };
}

/**
 * @param sentMs when the request was sent, on the local monotonic clock
 * @throws TriptychError WIRE_PROTOCOL
 */
export function readRequestHead(bytes: Buffer, start: number, end: number, sentMs: number): RequestHead {
  const patternStart = start + FIXED_BYTES;
  const traceStart = patternStart + (bytes[start + 8] ?? 0);
  const nameStart = traceStart + (bytes[start + 9] ?? 0);
  const payloadStart = nameStart + (((bytes[start + 10] ?? 0) << 8) | (bytes[start + 11] ?? 0));
  const priority = PRIORITIES[bytes[start + 6] ?? -1];
  const kind = PRINCIPAL_KINDS[bytes[start + 7] ?? -1];
  if (patternStart > end || payloadStart > end || priority === undefined || kind === undefined) {
    throw new TriptychError('WIRE_PROTOCOL', 'The peer sent a malformed request.', { frameBytes: end - start });
  }
  const timeLeftMs = readUint32(bytes, start);
  const context: CallContext = {
    deadlineMs: timeLeftMs === NO_DEADLINE ? Infinity : sentMs + timeLeftMs,
    // Defaults to UTF-8. Passing the encoding name would cost a lookup.
    traceId: bytes.toString(undefined, traceStart, nameStart),
    priority,
    principal: { kind, name: nameIn(bytes, nameStart, payloadStart) },
  };
  return {
    pattern: nameIn(bytes, patternStart, traceStart),
    context: context.traceId.length === TRACED_LENGTH ? withSpan(context) : context,
    credit: (bytes[start + 4]! << 8) | bytes[start + 5]!,
    payloadStart,
  };
}
