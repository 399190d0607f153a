/** Checks one target as a device would reach it: at its address, under the host name of `url`. */
import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Target } from './routing.js';

const TIMEOUT_MS = 3_000;
const BODY_BYTES_MAX = 8_192;

/** Returns why the target must not get traffic, or null if a healthy gateway of its region responds. */
export async function probeRegion(url: URL, { address, region }: Target, timeoutMs: number = TIMEOUT_MS): Promise<string | null> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    // The Host header also sets the name that the certificate must have.
    const options = { hostname: address, headers: { host: url.host }, agent: false, signal };
    const request = (url.protocol === 'https:' ? https : http).get(url, options).on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    let body = '';
    for await (const chunk of response) if ((body += String(chunk)).length > BODY_BYTES_MAX) break;
    const field = (name: string): string | undefined => new RegExp(`"${name}":"([\\w.~-]+)"`).exec(body)?.[1];
    if (response.statusCode !== 200) return `status ${response.statusCode} ${field('code') ?? ''}`.trim();
    if (field('status') !== 'ready') return 'the response is not from /health/region of a gateway';
    return (field('region') ?? region) === region ? null : `belongs to the region ${field('region')}`;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return signal.aborted ? 'no response' : (code ?? message);
  }
}
