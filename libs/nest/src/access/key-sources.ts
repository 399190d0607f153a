/** Sources of the keys that verify tokens: a file, or the JWKS URL of an identity provider. */
import { readFile } from 'node:fs/promises';
import { type KeySource, KeysUnreachable } from './key-ring.js';

const FILE_EVERY_MS = 10_000;
const ADDRESS_EVERY_MS = 300_000;
const ANSWER_TIMEOUT_MS = 5_000;
const ANSWER_MAX_BYTES = 512 * 1024;

/**
 * @param place a path or an https URL
 * @param name the name of the setting
 */
export function keySource(place: string, name: string): KeySource {
  return /^https?:\/\//.test(place) ? addressSource(place, `${name} (${place})`) : fileSource(place, `${name} (${place})`);
}

function fileSource(path: string, name: string): KeySource {
  return {
    name,
    everyMs: FILE_EVERY_MS,
    read: () =>
      readFile(path, 'utf8').catch(({ code }: NodeJS.ErrnoException) => {
        throw new Error(`${name} cannot be read: ${code}`);
      }),
  };
}

/** Redirects are not followed, because they could lead to plain HTTP or to another network. */
function addressSource(url: string, name: string): KeySource {
  return {
    name,
    everyMs: ADDRESS_EVERY_MS,
    async read() {
      let response: Response;
      let text: string;
      try {
        response = await fetch(url, {
          redirect: 'manual',
          headers: { accept: 'application/json' },
          signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS),
        });
        text = await textOf(response);
      } catch (error) {
        const { message, cause } = error as Error;
        throw new KeysUnreachable(`${name} is unreachable: ${(cause as Error | undefined)?.message || message}`);
      }
      if (response.status >= 500 || response.status === 429)
        throw new KeysUnreachable(`${name} responded with ${response.status}`);
      if (response.status !== 200)
        throw new Error(`${name} responded with ${response.status}: expected the URL of a JSON Web Key Set`);
      return text;
    },
  };
}

async function textOf({ body }: Response): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const bytes of body ?? []) {
    text += decoder.decode(bytes, { stream: true });
    if (text.length > ANSWER_MAX_BYTES) throw new Error(`the response exceeds ${ANSWER_MAX_BYTES} bytes`);
  }
  return text;
}
