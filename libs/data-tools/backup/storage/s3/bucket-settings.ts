/** Connection settings for a bucket, read from the standard AWS environment variables and profiles. */
import { S3Client } from '@aws-sdk/client-s3';
import { loadConfig, NODE_REGION_CONFIG_FILE_OPTIONS } from '@smithy/core/config';

export interface StaticCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** Whether the name of the bucket is part of a URL's path or of its host name. */
export type Addressing = 'path' | 'virtual';

export interface BucketSettings {
  /** Null for AWS. */
  readonly endpoint: string | null;
  readonly region: string;
  readonly addressing: Addressing;
  /** Null if the SDK resolves the credentials: from a profile, a web identity, or the role of the container or machine. */
  readonly credentials: StaticCredentials | null;
}

const DEFAULT_REGION = 'us-east-1';
export const REGION = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i;

/** Reads `process.env`, as the SDK does. Throws an Error that names a missing or invalid variable. */
export async function bucketSettings(): Promise<BucketSettings> {
  const endpoint =
    matching(['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'], isHttpUrl, 'a URL such as https://s3.example')?.replace(/\/+$/, '') ??
    (await endpointOfProfile()) ??
    null;
  const region = matching(['AWS_REGION', 'AWS_DEFAULT_REGION'], (text) => REGION.test(text), 'a region such as eu-west-1');
  const addressing = matching(['TRIPTYCH_S3_ADDRESSING'], (text) => text === 'path' || text === 'virtual', 'path or virtual');
  return {
    endpoint,
    region: region ?? (await regionOfProfile()),
    addressing: (addressing as Addressing | undefined) ?? (endpoint === null ? 'virtual' : 'path'),
    credentials: staticCredentials(),
  };
}

const endpointOfProfile = async (): Promise<string | undefined> =>
  new S3Client({ region: DEFAULT_REGION, defaultsMode: 'standard' }).config.serviceConfiguredEndpoint?.();

/**
 * Reads the region from the AWS profile. The SDK's default lookup is not used, because without a configured region it queries the
 * instance metadata service and then fails.
 */
const regionOfProfile = (): Promise<string> =>
  loadConfig<string>(
    { environmentVariableSelector: () => undefined, configFileSelector: (profile) => profile['region'], default: DEFAULT_REGION },
    NODE_REGION_CONFIG_FILE_OPTIONS,
  )();

/** Credentials in the environment take precedence over AWS_PROFILE, as in the AWS CLI. */
function staticCredentials(): StaticCredentials | null {
  const [accessKeyId, secretAccessKey] = [variable('AWS_ACCESS_KEY_ID'), variable('AWS_SECRET_ACCESS_KEY')];
  if (accessKeyId === undefined && secretAccessKey === undefined) return null;
  if (accessKeyId === undefined) throw new Error('AWS_ACCESS_KEY_ID is not set, although AWS_SECRET_ACCESS_KEY is');
  if (secretAccessKey === undefined) throw new Error('AWS_SECRET_ACCESS_KEY is not set, although AWS_ACCESS_KEY_ID is');
  const sessionToken = variable('AWS_SESSION_TOKEN');
  return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
}

/** Returns the value of the first variable that is set. */
function matching(names: readonly string[], isValid: (text: string) => boolean, expected: string): string | undefined {
  for (const name of names) {
    const value = variable(name);
    if (value === undefined) continue;
    if (!isValid(value)) throw new Error(`${name} is ${JSON.stringify(value)}: expected ${expected}`);
    return value;
  }
  return undefined;
}

/**
 * Reads an environment variable. The value is trimmed, because a secret that was created from a file often ends in a newline.
 * Error messages omit the value, which may be a secret.
 */
function variable(name: string): string | undefined {
  const value = process.env[name]?.trim();
  if (value && /\p{Cc}/u.test(value)) throw new Error(`${name} contains a line break or another control character`);
  return value || undefined;
}

const isHttpUrl = (text: string): boolean => /^https?:\/\/[^/]/.test(text) && URL.canParse(text);
