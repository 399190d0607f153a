/** Keeps event streams open as devices do: each one ends after a while, and resumes through any host. */
import { setTimeout as delay } from 'node:timers/promises';
import { listOf } from './checked-load.js';

const LONGEST_STREAM_MS = 120_000;
const RECONNECT_AFTER_MS = 1_000;

export class EventStreams {
  /** The number of changes that the streams have reported. */
  events = 0;
  readonly #stop = new AbortController();

  /** @param anyUrl returns the URL of a host that is serving */
  constructor(users: number, anyUrl: () => string) {
    for (let user = 0; user < users; user++) void this.#follow(user, anyUrl);
  }

  stop(): void {
    this.#stop.abort();
  }

  async #follow(user: number, anyUrl: () => string): Promise<void> {
    const headers: Record<string, string> = { accept: 'text/event-stream' };
    for (; !this.#stop.signal.aborted; await delay(RECONNECT_AFTER_MS)) {
      const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(Math.ceil(Math.random() * LONGEST_STREAM_MS))]);
      try {
        const { body } = await fetch(`${anyUrl()}${listOf(user)}/events`, { headers, signal });
        let rest = '';
        for await (const text of body!.pipeThrough(new TextDecoderStream())) {
          const lines = (rest + text).split('\n');
          rest = lines.pop()!;
          for (const line of lines.filter((one) => one.startsWith('id:'))) {
            headers['last-event-id'] = line.slice('id:'.length).trim();
            this.events++;
          }
        }
      } catch {
        // The stream has reached its time limit, or its host has failed.
      }
    }
  }
}
