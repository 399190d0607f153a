/**
 * Carries an event of a hosted list that is too long for one frame. The host encodes the event, and sends its bytes in parts, as
 * fast as the caller takes them and under a memory budget. A shorter event is sent whole, because 0.4.0 does not know parts.
 */
import { catchError, concatMap, defer, filter, finalize, map, type Observable, of, tap } from 'rxjs';
import { detached } from '@app/caller-context';
import { TriptychError } from '@app/contracts';
import { MemoryBudget, NoRoom } from '@app/list-store';
import { DEFAULT_MAX_FRAME_BYTES, type Demand, drawnBy, PayloadDecoder, PayloadEncoder } from '@app/wire';
import type { ReplyEnvelope } from './reply-envelope.js';

interface Part {
  readonly eventPart: Uint8Array;
  readonly more: boolean;
}

const BUDGET_BYTES = 64 * 1024 * 1024;
const PART_BYTES = 64 * 1024;
const FRAME_HEADER_MAX_BYTES = 64;
/** An event with at most this many entries fits in a frame, so it is not measured. */
const SHORT_EVENT = 500;
/** How many events may wait behind one that the caller does not take. */
const BACKLOG_MAX = 1_000;

/** One for the process, however many lists and servers it has. */
const budget = new MemoryBudget(BUDGET_BYTES);

/** Returns the values to send for the events of one call. Subscribe to them once. */
export function sendInParts(events$: Observable<ReplyEnvelope>, demand: Demand): Observable<unknown> {
  const claim = budget.claim();
  let isFirst = true;
  let backlog = 0;
  return events$.pipe(
    tap(() => {
      if (++backlog > BACKLOG_MAX) throw new TriptychError('WIRE_OVERLOADED', 'The caller does not read the stream.');
    }),
    concatMap((envelope) => {
      backlog--;
      const bytes = bytesIfTooLong(envelope);
      claim.require(bytes?.length ?? 0);
      isFirst = false;
      return bytes === null ? of(envelope) : drawnBy(demand, partsOf(bytes)).pipe(tap({ complete: () => claim.hold(0) }));
    }),
    // Only the caller knows from where to resume after the first event.
    catchError((error: unknown, again$) => {
      if (!(error instanceof NoRoom && isFirst)) throw error;
      return claim.reserve(error.bytes).pipe(
        detached,
        concatMap(() => again$),
      );
    }),
    finalize(() => claim.hold(0)),
  );
}

function bytesIfTooLong(envelope: ReplyEnvelope): Buffer | null {
  if (!('reply' in envelope)) return null;
  if (!Object.values(Object(envelope.reply)).some((field) => Array.isArray(field) && field.length > SHORT_EVENT)) return null;
  const { format, bytes, start, end } = new PayloadEncoder().encode(envelope);
  if (end - start <= DEFAULT_MAX_FRAME_BYTES - FRAME_HEADER_MAX_BYTES) return null;
  return Buffer.concat([Buffer.of(format), bytes.subarray(start, end)]);
}

function* partsOf(bytes: Buffer): Generator<Part> {
  for (let at = 0; at < bytes.length; at += PART_BYTES)
    yield { eventPart: bytes.subarray(at, at + PART_BYTES), more: at + PART_BYTES < bytes.length };
}

const INCOMPLETE = Symbol('incomplete');

/** Joins the parts that a call receives. Other values pass unchanged. */
export function joinParts(pattern: string, received$: Observable<unknown>): Observable<unknown> {
  if (!isWatch(pattern)) return received$;
  return defer(() => {
    const parts: Buffer[] = [];
    return received$.pipe(
      map((received) => {
        const { eventPart, more } = Object(received) as Partial<Part>;
        if (!(eventPart instanceof Uint8Array)) return received;
        // The bytes are valid only until the next frame.
        if (parts.push(Buffer.from(eventPart)) > BUDGET_BYTES / PART_BYTES)
          throw new TriptychError('WIRE_ANSWER_TOO_LARGE', 'An event of the stream is too large.');
        if (more) return INCOMPLETE;
        const bytes = Buffer.concat(parts.splice(0));
        return new PayloadDecoder().decode(bytes, 0, bytes.length);
      }),
      filter((received) => received !== INCOMPLETE),
    );
  });
}

/** Whether a call is a list's `watch`, whose events can have parts. */
export const isWatch = (pattern: string): boolean => pattern.endsWith('.watch');
