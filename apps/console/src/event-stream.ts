/** Reads server-sent events with fetch. EventSource cannot send headers, and a token in the URL would end up in logs. */
import { eventParser } from '@app/client/core';

/** The server sends an event every second. */
const SILENCE_MS = 5_000;
const STOPPED = "The console's server has stopped, or cannot be reached.";

export class TokenRefused extends Error {}

/**
 * Reads until `signal` is aborted.
 * @throws TokenRefused if the token is invalid; another Error, whose message is a sentence, if the server ends the stream, rejects it or is silent
 */
export async function readEvents(
  url: string,
  token: string,
  signal: AbortSignal,
  take: (event: string, data: string) => void,
): Promise<never> {
  const silence = new AbortController();
  const withinLimit = <T>(step: Promise<T>): Promise<T> => {
    const timer = setTimeout(() => silence.abort(), SILENCE_MS);
    return step
      .catch(() => {
        throw new Error(silence.signal.aborted ? "The console's server does not respond." : STOPPED);
      })
      .finally(() => clearTimeout(timer));
  };
  const response = await withinLimit(
    fetch(url, {
      headers: { authorization: `Bearer ${encodeURIComponent(token)}`, accept: 'text/event-stream' },
      cache: 'no-store',
      signal: AbortSignal.any([signal, silence.signal]),
    }),
  );
  if (response.status === 401) throw new TokenRefused();
  if (!response.ok || response.body === null) {
    const { detail = `status ${response.status}` } = (await withinLimit(response.json())) as { readonly detail?: string };
    throw new Error(`The console's server rejected this page: ${detail}.`);
  }
  const parse = eventParser();
  const reader = response.body.getReader();
  const decoder = new TextDecoder();
  for (;;) {
    const { done, value } = await withinLimit(reader.read());
    if (done) throw new Error(STOPPED);
    for (const { event, data } of parse(decoder.decode(value, { stream: true })).events) take(event, data);
  }
}
