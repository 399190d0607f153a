/** Shared parsing of Redis and Cassandra URLs. Every part of a URL is used or rejected, and no message shows a password. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { withHome } from './home-path.js';
import { quoted, SourceError } from './source-error.js';

export interface SourceUrl {
  /** Lowercase, without the colon. */
  readonly scheme: string;
  /** An IPv6 address is given without brackets. */
  readonly host: string;
  readonly port: number | undefined;
  /** Percent-decoded, or '' if the URL has none. */
  readonly user: string;
  readonly password: string;
  /** The percent-decoded path segments. */
  readonly path: readonly string[];
  /** Values are never empty. */
  readonly parameters: ReadonlyMap<string, string>;
}

export interface UrlForm {
  /** The error message for a malformed URL. */
  readonly expected: string;
  /** The accepted parameters, in addition to the TLS parameters. */
  readonly parameters: readonly string[];
  /** How to turn TLS on, for messages. */
  readonly tlsSwitch: string;
}

/** Certificates and keys are in PEM. */
export interface UrlTls {
  readonly ca: string | undefined;
  readonly serverName?: string;
  readonly client?: { readonly cert: string; readonly key: string };
}

const TLS_PARAMETERS = ['servername', 'ca', 'cert', 'key'];

export const malformedUrl = ({ expected }: UrlForm): SourceError =>
  new SourceError(`${expected}. In a password, write / as %2F, ? as %3F, # as %23, @ as %40, & as %26, + as %2B and % as %25`);

/** @throws SourceError if the URL is malformed, or has an unknown, repeated or empty parameter */
export function readUrl(text: string, form: UrlForm): SourceUrl {
  const url = URL.parse(text);
  // An unescaped `/`, `?` or `#` in a password ends the host part of the URL early. Messages would then show a part of the
  // password.
  if (url === null || url.hostname === '' || url.hash !== '' || (url.pathname + url.search).includes('@')) {
    throw malformedUrl(form);
  }
  const known = [...form.parameters, ...TLS_PARAMETERS];
  const parameters = new Map<string, string>();
  for (const [name, value] of url.searchParams) {
    if (!known.includes(name)) {
      // An unescaped & would make the rest of the password look like a parameter.
      if (url.searchParams.has('password') && known.includes('password')) throw malformedUrl(form);
      throw new SourceError(
        `the URL has the unknown parameter ${quoted(name)}: expected ${known.join(', ')}. For TLS, use ${form.tlsSwitch}`,
      );
    }
    if (parameters.has(name)) throw new SourceError(`the URL has the parameter ${name} twice`);
    if (value === '') throw new SourceError(`the URL parameter ${name} has no value`);
    parameters.set(name, value);
  }
  try {
    return {
      scheme: url.protocol.slice(0, -1),
      host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
      port: url.port === '' ? undefined : Number(url.port),
      user: decodeURIComponent(url.username),
      password: decodeURIComponent(url.password),
      path: url.pathname.length <= 1 ? [] : url.pathname.slice(1).split('/').map(decodeURIComponent),
      parameters,
    };
  } catch {
    throw malformedUrl(form);
  }
}

/**
 * Reads the certificate files that the URL names. Returns undefined if TLS is off.
 * @throws SourceError
 */
export function tlsOf({ parameters }: SourceUrl, isEncrypted: boolean, form: UrlForm): UrlTls | undefined {
  if (!isEncrypted) {
    const unused = TLS_PARAMETERS.find((name) => parameters.has(name));
    if (unused !== undefined) throw new SourceError(`the URL parameter ${unused} needs TLS: use ${form.tlsSwitch}`);
    return undefined;
  }
  if (parameters.has('cert') !== parameters.has('key')) {
    throw new SourceError('a client certificate needs both URL parameters, cert and key');
  }
  const serverName = parameters.get('servername');
  if (serverName !== undefined && isIP(serverName) !== 0) {
    throw new SourceError('the URL parameter servername: expected a DNS name');
  }
  const read = (name: string): string => {
    try {
      return readFileSync(withHome(parameters.get(name)!), 'utf8');
    } catch (error) {
      throw new SourceError(`the file named by the URL parameter ${name} cannot be read: ${(error as Error).message}`);
    }
  };
  return {
    ca: parameters.has('ca') ? read('ca') : undefined,
    ...(serverName !== undefined && { serverName }),
    ...(parameters.has('cert') && { client: { cert: read('cert'), key: read('key') } }),
  };
}
