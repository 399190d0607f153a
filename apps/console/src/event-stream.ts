/** Server-sent events over fetch. EventSource cannot send headers, so the token would end up in the URL, and from there in logs. */
import { eventParser } from '@app/client/core';

/** Settles when the stream ends; rejects when it breaks or cannot be opened. @throws TokenRefused */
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
  if (!response.ok || response.body === null) throw new Error(`the console answered ${response.status}`);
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
