import type { WriteAnswer } from '@app/contracts';

/** Longer than a gateway's request deadline. */
const RESPONSE_TIMEOUT_MS = 4_000;

/** Writes to a list through a gateway's HTTP API, as a device would. `token` is the user's access token, if one is needed. */
export async function writeFavorite(
  gateway: string,
  method: 'PUT' | 'DELETE',
  user: string,
  film: string,
  token: string | null = null,
): Promise<WriteAnswer> {
  const beganMs = performance.now();
  const url = `${gateway}/v1/users/${encodeURIComponent(user)}/favorites/${encodeURIComponent(film)}`;
  try {
    const response = await fetch(url, {
      method,
      headers: token === null ? {} : { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
    });
    const text = await response.text();
    return {
      status: response.status,
      tookMs: performance.now() - beganMs,
      achieved: summaryOf(response.headers.get('consistency-achieved')),
      problem: response.ok ? null : detailOf(text),
    };
  } catch (error) {
    const { name, cause, message } = error as Error;
    const problem = name === 'TimeoutError' ? 'the gateway did not respond' : (cause as Error | undefined)?.message || message;
    return { status: null, tookMs: performance.now() - beganMs, achieved: null, problem };
  }
}

/** Summarizes a Consistency-Achieved header: the level, the number of replicas, their zones, and any flags. */
export function summaryOf(header: string | null): string | null {
  if (header === null) return null;
  const [level = '', ...more] = header.split(';').map((part) => part.trim());
  const fields = new Map(more.map((part) => part.split('=') as [string, string]));
  const flags = [...fields].flatMap(([name, value]) => (value === 'yes' ? [`, ${name}`] : [])).join('');
  return `${level}, ${fields.get('replicas')} replicas in ${fields.get('zones')?.split(',').sort().join(', ')}${flags}`;
}

function detailOf(body: string): string {
  try {
    const { code, detail } = JSON.parse(body) as { code?: string; detail?: string };
    return [code, detail].filter(Boolean).join(': ');
  } catch {
    return body.slice(0, 200);
  }
}
