/** Connects to the Redis server at a URL. Messages never show the URL or its password. */
import { isIP } from 'node:net';
import type { Redis } from 'ioredis';
import { SourceError } from './source-error.js';
import { malformedUrl, readUrl, tlsOf, type UrlForm } from './source-url.js';

const EXPECTED = 'expected redis://user:password@host:port/database, or rediss:// for TLS';
const FORM: UrlForm = {
  expected: `invalid Redis URL: ${EXPECTED}`,
  parameters: ['db', 'username', 'password', 'family'],
  tlsSwitch: 'rediss://',
};
const REDIS_PORT = 6379;
const CONNECT_TIMEOUT_MS = 10_000;
const COMMAND_TIMEOUT_MS = 30_000;

/**
 * @param print called once if the database cannot be selected after a reconnection; commands fail until it can be selected
 * @throws SourceError if the URL is not a Redis URL, or if the server or the database cannot be used
 */
export async function connectRedis(text: string, print?: (line: string) => void): Promise<Redis> {
  const options = optionsOf(text);
  const server = `Redis at ${options.host}:${options.port}`;
  // Loaded on demand, because only imports from Redis need it.
  const { Redis } = await import('ioredis');
  let isConnected = false;
  const redis = new Redis({
    ...options,
    lazyConnect: true,
    connectTimeout: CONNECT_TIMEOUT_MS,
    commandTimeout: COMMAND_TIMEOUT_MS,
    maxRetriesPerRequest: 3,
    retryStrategy: (attempt) => (isConnected ? Math.min(attempt * 100, 2_000) : null),
  });
  let cause: string | undefined;
  let isReported = false;
  redis.on('ready', () => (isReported = false));
  redis.on('error', ({ message, command }: Error & { readonly command?: { readonly name: string } }) => {
    const isSelect = command?.name === 'select';
    const isAboutDatabase = isSelect && !/^(?:NOAUTH|WRONGPASS)/.test(message);
    const problem = isAboutDatabase ? `cannot select the database ${options.db}: ${message}` : `cannot be used: ${message}`;
    cause ??= problem;
    if (!isSelect) return;
    // Close the connection. Otherwise ioredis would continue in database 0, both on the first connection and after a
    // reconnection.
    redis.stream.destroy();
    if (isConnected && !isReported) print?.(`${server} ${problem}`);
    isReported = true;
  });
  try {
    await redis.connect();
    const cluster = await redis.info('cluster');
    if (cluster.includes('cluster_enabled:1'))
      throw new SourceError(
        `${server} is a node of a Redis Cluster, so it has only some of the keys. Import from a server that has all of them`,
      );
    isConnected = true;
    return redis;
  } catch (error) {
    redis.disconnect();
    if (error instanceof SourceError) throw error;
    throw new SourceError(`${server} ${cause ?? `cannot be used: ${(error as Error).message}`}`);
  }
}

/**
 * Parses the URL here rather than in ioredis, which would treat every URL parameter as an option and silently ignore unknown
 * ones.
 */
function optionsOf(text: string) {
  const url = readUrl(text, FORM);
  const { scheme, host, port = REDIS_PORT, parameters } = url;
  if (scheme !== 'redis' && scheme !== 'rediss') throw malformedUrl(FORM);
  const once = (what: string, inUrl: string, name: string): string => {
    const parameter = parameters.get(name) ?? inUrl;
    if (inUrl !== '' && parameter !== inUrl) {
      throw new SourceError(`the URL names the ${what} twice: remove the parameter ${name}`);
    }
    return parameter;
  };
  const database = once('database', url.path.join('/'), 'db');
  if (!/^\d{0,9}$/.test(database)) throw new SourceError(`the Redis database must be a number: ${EXPECTED}`);
  const family = parameters.get('family') ?? '0';
  if (!/^[046]$/.test(family)) throw new SourceError('the URL parameter family: expected 0, 4 or 6');
  const tls = tlsOf(url, scheme === 'rediss', FORM);
  const servername = tls?.serverName ?? (isIP(host) === 0 ? host : undefined);
  return {
    host,
    port,
    db: Number(database),
    family: Number(family),
    username: once('user', url.user, 'username'),
    password: once('password', url.password, 'password'),
    ...(tls && {
      tls: { ...(tls.ca !== undefined && { ca: tls.ca }), ...(servername !== undefined && { servername }), ...tls.client },
    }),
  };
}
