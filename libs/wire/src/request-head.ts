/**
 * The head of a request, before its payload: time left (4 bytes, ms; all ones: no deadline), credit (2), priority (1), kind of principal
 * (1), lengths of pattern and trace id (1 each) and of the principal's name (2), then the three texts in UTF-8. It carries the time left,
 * not an absolute time, because clocks differ between machines. If the request is traced, a dash and the caller's span follow the trace id.
 * Hand-written rather than msgpack, since every call pays for it.
 */
import { TriptychError, type CallContext, type Principal, type Priority } from '@app/contracts';
import { FURTHEST_DEADLINE_MS } from './deadline-queue.js';
import { readUint32, writeUint32 } from './frame.js';

const PRIORITIES: readonly Priority[] = ['write', 'read', 'prefetch', 'background'];
const PRINCIPAL_KINDS: readonly Principal['kind'][] = ['device', 'service', 'admin'];
const FIXED_BYTES = 12;
/** Characters. */
const SHORT_TEXT = 64;
const NO_DEADLINE = 0xffffffff;
/** The trace id and the span of a traced request. */
const TRACED = /^([0-9a-f]{32})-([0-9a-f]{16})$/;
const TRACED_LENGTH = 49;

/** Upper bound of the size of this request's head, bytes. */
export function requestHeadBytes(pattern: string, context: CallContext): number {
  const spanBytes = context.span === undefined ? 0 : 1 + context.span.length;
  return FIXED_BYTES + spanBytes + 3 * (pattern.length + context.traceId.length + context.principal.name.length);
}

/**
 * Writes the head at index `at`. @returns the index after it
 * @param timeLeftMs >= 0; rounded down to whole milliseconds, so that no callee gets more time than there is
 * @param credit values that may be sent before more is granted, 1 to 65535
 * @throws TriptychError REQUEST_INVALID if a text is too long, or the priority or kind of principal is unknown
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
    const details = { patternBytes, traceBytes, nameBytes, priority: String(named), principalKind: String(principal.kind) };
    throw new TriptychError('REQUEST_INVALID', 'The context of this call cannot be sent.', details);
  }
  into[at + 8] = patternBytes;
  into[at + 9] = traceBytes;
  into[at + 10] = nameBytes >>> 8;
  into[at + 11] = nameBytes;
  return end + nameBytes;
}

/** Writes UTF-8. @returns the number of bytes. Most texts are short ASCII, for which a loop is cheaper than a native call. */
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

/** A power of two. */
const NAMES_KEPT = 64;
/** Recently decoded patterns and principal names, hashed by length, first and last byte: the same few come again and again. */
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

/** @param nowMs monotonic time of this process, to which the time left is added   @throws TriptychError WIRE_PROTOCOL */
export function readRequestHead(bytes: Buffer, start: number, end: number, nowMs: number): RequestHead {
  const patternStart = start + FIXED_BYTES;
  const traceStart = patternStart + (bytes[start + 8] ?? 0);
  const nameStart = traceStart + (bytes[start + 9] ?? 0);
  const payloadStart = nameStart + (((bytes[start + 10] ?? 0) << 8) | (bytes[start + 11] ?? 0));
  const priority = PRIORITIES[bytes[start + 6] ?? -1];
  const kind = PRINCIPAL_KINDS[bytes[start + 7] ?? -1];
  if (patternStart > end || payloadStart > end || priority === undefined || kind === undefined) {
    throw new TriptychError('WIRE_PROTOCOL', 'The peer sent a request that cannot be read.', { frameBytes: end - start });
  }
  const timeLeftMs = readUint32(bytes, start);
  const context: CallContext = {
    deadlineMs: timeLeftMs === NO_DEADLINE ? Infinity : nowMs + timeLeftMs,
    // UTF-8. Naming the encoding would cost a lookup.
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
