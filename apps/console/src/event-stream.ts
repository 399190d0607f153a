/** Reads server-sent events with fetch. EventSource cannot send headers, and a token in the URL would end up in logs. */
import { eventParser } from '@app/client/core';

/** Resolves when the stream ends. Rejects if the connection fails, with TokenRefused if the token is invalid. */
export async function readEvents(
  url: string,
  token: string,
  signal: AbortSignal,
  take: (event: string, data: string) => void,
): Promise<void> {
  const response = await fetch(url, {
    headers: { authorization: `Bearer ${token}`, accept: 'text/event-stream' },
    cache: 'no-store',
    signal,
  });
  if (response.status === 401) throw new TokenRefused();
  if (!response.ok || response.body === null) throw new Error(`the console responded with status ${response.status}`);
  const parse = eventParser();
  const reader = response.body.getReader();
  const decoder = new TextDecoder();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    for (const { event, data } of parse(decoder.decode(value, { stream: true })).events) take(event, data);
  }
}

export class TokenRefused extends Error {}
