/** Parses the web origins that may call the API. */

export const ORIGINS_EXPECTED =
  'a comma-separated list of origins without a path, such as https://tv.example, https://*.tv.example or http://localhost:*; ' +
  '* for all origins; or none';

/** Allows a trailing slash, because users copy origins from the address bar. */
const ORIGIN = /^([a-z][a-z0-9+.-]*):\/\/(\*\.)?([^\s/?#@*,]*?)(?::(\d{1,5}|\*))?\/?$/i;
const DEFAULT_PORTS: Readonly<Record<string, string>> = { http: '80', https: '443' };

/** Returns the origins in the form that browsers send, keeping wildcards. Returns undefined if any origin is malformed. */
export function readOrigins(text: string): string[] | undefined {
  if (text.trim() === 'none') return [];
  const read = text.split(',').map((part) => originOf(part.trim()));
  return read.every((origin) => origin !== undefined) ? read : undefined;
}

function originOf(text: string): string | undefined {
  // Pages loaded from local files, as in many TV apps, have the origin `null` or `file://`.
  if (text === '*' || text === 'null' || text === 'file://') return text;
  const [, givenScheme = '', wildcard = '', givenHost = '', port] = ORIGIN.exec(text) ?? [];
  const [scheme, host] = [givenScheme.toLowerCase(), hostOf(givenHost)];
  if (host === undefined || Number(port) > 65_535) return undefined;
  return `${scheme}://${wildcard}${host}${port === undefined || port === DEFAULT_PORTS[scheme] ? '' : `:${port}`}`;
}

/** Converts a host to lowercase ASCII, as in an `Origin` header. */
function hostOf(text: string): string | undefined {
  const url = `http://${text}`;
  return text !== '' && URL.canParse(url) ? new URL(url).hostname : undefined;
}
