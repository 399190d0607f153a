/** Reads the current list with its version and positions, which only the event stream has. */
import type { AskOptions } from '../call-options.js';
import type { ClientParts } from '../client.js';
import { FollowedList, idOf } from '../core/followed-list.js';
import { openEventStream } from '../event-stream.js';
import { shapeOf } from '../list-shape.js';
import { type ListState, type Placed, VERSION_MARK } from './conflict-rule.js';

const STREAM_MS = 3_000;

/** @param items the list in order */
export const stateOf = (list: FollowedList, items: readonly Placed[]): ListState => ({
  version: list.version ? VERSION_MARK + list.version : list.lastEventId,
  items: items.map((item) => ({ ...item, position: list.placed.get(idOf(item))!.position })),
});

/**
 * Falls back to a list without a version if the stream is not available. For an itemwise list, returns only the first page, which
 * can rule out an erasure. Rejects with a ClientError.
 */
export async function readListState(parts: ClientParts, name: string, options: AskOptions): Promise<ListState> {
  const { ports, board, session, running } = parts;
  const { methods, path } = parts.listOf(name);
  const atQuorum = { ...options, consistency: 'quorum' } as const;
  // A stream may start from one stale replica, but never from a state older than its session.
  const { items, erasedAt, isLimited } = await parts.ask<Omit<ListState, 'version'>>(
    { method: 'GET', path: `${path}?limit=1&erasure=latest` },
    atQuorum,
  );
  if (shapeOf(name).isItemwise) return { items, erasedAt, isLimited, version: null };
  const streamed = await new Promise<ListState | null>((resolve) => {
    const list = new FollowedList();
    const { token } = session;
    const headers = { accept: 'text/event-stream', ...(token && { 'session-token': token }) };
    const end = (state: ListState | null = null): void => {
      running.delete(end);
      cancelTimer();
      close();
      resolve(state);
    };
    const close = openEventStream(
      ports,
      board.order()[0]!,
      { method: 'GET', path: `${path}/events`, headers },
      {
        opened() {},
        received() {},
        events: (events) => void (list.take(events) && end(stateOf(list, list.update().items))),
        ended: () => end(),
      },
    );
    const cancelTimer = ports.clock.after(STREAM_MS, end);
    running.add(end);
  });
  return { ...(streamed || { items: await methods.all(atQuorum), version: null }), erasedAt, isLimited };
}
