/**
 * Reads the web origins that may call the API: `https://tv.example`, `https://*.tv.example`, `http://localhost:*`, `null`, `*` or `none`.
 */

export const ORIGINS_EXPECTED =
  'origins such as https://tv.example, https://*.tv.example or http://localhost:*, with commas between and without a path, ' +
  'or * for all, or none';

/** People copy an origin from the address bar, so a slash at the end is fine. */
const ORIGIN = /^([a-z][a-z0-9+.-]*):\/\/(\*\.)?([^\s/?#@*,]*?)(?::(\d{1,5}|\*))?\/?$/i;
const DEFAULT_PORTS: Readonly<Record<string, string>> = { http: '80', https: '443' };

/** The origins as browsers spell them, apart from wildcards; undefined if one is malformed. */
export function readOrigins(text: string): string[] | undefined {
  if (text.trim() === 'none') return [];
  const read = text.split(',').map((part) => originOf(part.trim()));
  return read.every((origin) => origin !== undefined) ? read : undefined;
}

function originOf(text: string): string | undefined {
  // Pages of local files, as in many TV apps, have the origin `null` or `file://`.
  if (text === '*' || text === 'null' || text === 'file://') return text;
  const [, givenScheme = '', wildcard = '', givenHost = '', port] = ORIGIN.exec(text) ?? [];
  const [scheme, host] = [givenScheme.toLowerCase(), hostOf(givenHost)];
  if (host === undefined || Number(port) > 65_535) return undefined;
  return `${scheme}://${wildcard}${host}${port === undefined || port === DEFAULT_PORTS[scheme] ? '' : `:${port}`}`;
}

/** In lower case and ASCII, as in an `Origin` header. */
function hostOf(text: string): string | undefined {
  const url = `http://${text}`;
  return text !== '' && URL.canParse(url) ? new URL(url).hostname : undefined;
}
