/** Sources of the keys that verify tokens: a file, or the JWKS URL of an identity provider. */
import { readFile } from 'node:fs/promises';
import { readSavedKeys, saveKeys } from '@app/cluster-agent';
import { decodeText } from '@app/files';
import { type KeyCopy, type KeySource, KeysUnreachable } from './key-ring.js';

const FILE_EVERY_MS = 10_000;
const ADDRESS_EVERY_MS = 300_000;
/** Saving blocks the thread, so unchanged keys are saved rarely. */
const SAVE_EVERY_MS = 3_600_000;
const ANSWER_TIMEOUT_MS = 5_000;
const ANSWER_MAX_BYTES = 512 * 1024;

/**
 * @param place a path or an https URL
 * @param name the name of the setting
 * @param directory the gateway's agent directory, which keeps a copy of the keys from a URL
 */
export function keySource(place: string, name: string, directory?: string): KeySource {
  if (!/^https?:\/\//.test(place)) return fileSource(place, `${name} (${place})`);
  return { ...addressSource(place, `${name} (${place})`), ...(directory && { copy: copyIn(directory, place) }) };
}

function copyIn(directory: string, url: string): KeyCopy {
  const read: KeyCopy['read'] = () => {
    const saved = readSavedKeys(directory);
    return saved?.url === url ? saved : null;
  };
  return {
    read,
    write(text, readAtMs) {
      const saved = read();
      if (saved?.text !== text || Math.abs(readAtMs - saved.readAtMs) >= SAVE_EVERY_MS)
        saveKeys(directory, { url, readAtMs, text });
    },
  };
}

function fileSource(path: string, name: string): KeySource {
  return {
    name,
    everyMs: FILE_EVERY_MS,
    read: () =>
      readFile(path).then(
        (bytes) => decodeText(bytes, name),
        ({ code }: NodeJS.ErrnoException) => {
          throw new Error(`${name} cannot be read: ${code}`);
        },
      ),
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
