/**
 * Tests the sources of a bucket's credentials: environment variables, profiles, and roles granted by a token service on
 * 127.0.0.1.
 */
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { bucketSettings } from './s3/bucket-settings.js';
import { storageAt } from './storage-at.js';
import { S3Server } from '../testing/s3-server.js';

const ROLE = 'arn:aws:iam::000000000000:role/backup';
const NO_KEYS = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' };

let server: S3Server;
let tokenService: Server;
let tokenRequests: Record<string, string>[];
let scratch: string;
beforeEach(async () => {
  server = await S3Server.start();
  scratch = fs.mkdtempSync(path.join(tmpdir(), 'bucket-credentials-'));
  tokenRequests = [];
  tokenService = createServer((request, response) => {
    void text(request).then((form) => {
      const fields = Object.fromEntries(new URLSearchParams(form));
      tokenRequests.push(fields);
      if (fields['WebIdentityToken'] !== 'expired') return response.end(grantOf(fields['Action']!));
      const error = '<Error><Code>ExpiredTokenException</Code><Message>Token expired</Message></Error>';
      return response.writeHead(400).end(`<ErrorResponse>${error}</ErrorResponse>`);
    });
  });
  await once(tokenService.listen(0, '127.0.0.1'), 'listening');
});
afterEach(async () => {
  vi.unstubAllEnvs();
  tokenService.close().closeAllConnections();
  await server.stop();
  fs.rmSync(scratch, { recursive: true });
});

function grantOf(action: string): string {
  const keys = '<AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>granted</SessionToken>';
  const credentials = `<Credentials>${keys}<Expiration>${new Date(Date.now() + 3_600_000).toISOString()}</Expiration></Credentials>`;
  return `<${action}Response><${action}Result>${credentials}</${action}Result></${action}Response>`;
}

function fileWith(name: string, content: string): string {
  fs.writeFileSync(path.join(scratch, name), content);
  return path.join(scratch, name);
}

/** Sends two requests that the bucket accepts, and returns the headers of the second. */
async function headersWith(variables: Record<string, string>): Promise<IncomingHttpHeaders> {
  const AWS_ENDPOINT_URL_STS = `http://127.0.0.1:${(tokenService.address() as AddressInfo).port}`;
  for (const [name, value] of Object.entries({ ...server.environment, AWS_ENDPOINT_URL_STS, ...variables }))
    vi.stubEnv(name, value);
  let received: IncomingHttpHeaders = {};
  server.faultFor = (_, headers) => {
    received = headers;
    return null;
  };
  const storage = await storageAt('s3://films/b');
  try {
    await storage.list('');
    await storage.write('file', Buffer.from('content'));
  } finally {
    storage.close();
  }
  return received;
}

describe('the credentials of a bucket', { timeout: 20_000 }, () => {
  it('may end in a newline, as may the other variables', async () => {
    const headers = await headersWith({
      AWS_ACCESS_KEY_ID: 'id\n',
      AWS_SECRET_ACCESS_KEY: 'secret\r\n',
      AWS_SESSION_TOKEN: 'token\n',
      AWS_REGION: 'eu-test-1\n',
      AWS_ENDPOINT_URL: `${server.environment['AWS_ENDPOINT_URL']}/\n`,
    });
    expect(headers.authorization).toMatch(/Credential=id\/\d+\/eu-test-1\/s3\//);
    expect(headers['x-amz-security-token']).toBe('token');
  });

  it.each<[Record<string, string>, string]>([
    [{ AWS_SECRET_ACCESS_KEY: 'two\nlines' }, 'AWS_SECRET_ACCESS_KEY contains a line break or another control character'],
    [{ AWS_ACCESS_KEY_ID: '' }, 'AWS_ACCESS_KEY_ID is not set'],
    [{ AWS_REGION: 'eu west' }, 'AWS_REGION is "eu west"'],
    [{ AWS_ENDPOINT_URL_S3: '127.0.0.1:1' }, 'AWS_ENDPOINT_URL_S3 is "127.0.0.1:1"'],
    [{ TRIPTYCH_S3_ADDRESSING: 'dns' }, 'TRIPTYCH_S3_ADDRESSING is "dns"'],
    [NO_KEYS, 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE'],
    [{ ...NO_KEYS, AWS_PROFILE: 'typo' }, 'no credentials for the profile "typo"'],
  ])('are rejected with the cause for %j', async (variables, cause) => {
    await expect(headersWith(variables)).rejects.toThrow(cause);
    expect(server.requests).toEqual([]);
  });

  it('come from a profile, with its region', async () => {
    const { authorization } = await headersWith({
      ...NO_KEYS,
      AWS_REGION: '',
      AWS_PROFILE: 'backup',
      AWS_CONFIG_FILE: fileWith('config', '[profile backup]\nregion = eu-test-3\n'),
      AWS_SHARED_CREDENTIALS_FILE: fileWith('credentials', '[backup]\naws_access_key_id = id\naws_secret_access_key = secret\n'),
    });
    expect(authorization).toContain('/eu-test-3/s3/');
  });

  it('are used at the endpoint of the profile, with the bucket in the path', async () => {
    const endpoint = server.environment['AWS_ENDPOINT_URL'];
    const AWS_CONFIG_FILE = fileWith('config', `[default]\nendpoint_url = ${endpoint}\n`);
    const variables = { ...server.environment, AWS_ENDPOINT_URL: '', AWS_REGION: '', AWS_CONFIG_FILE };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    expect(await bucketSettings()).toMatchObject({ endpoint, addressing: 'path', region: 'us-east-1' });
  });

  it('come from the variables if there is a profile too', async () => {
    const AWS_SHARED_CREDENTIALS_FILE = fileWith('credentials', '[other]\naws_access_key_id = x\naws_secret_access_key = y\n');
    expect((await headersWith({ AWS_PROFILE: 'other', AWS_SHARED_CREDENTIALS_FILE })).authorization).toContain('Credential=id/');
  });

  it('come from a role that a profile assumes', async () => {
    const headers = await headersWith({
      ...NO_KEYS,
      AWS_PROFILE: 'backup',
      AWS_CONFIG_FILE: fileWith('config', `[profile backup]\nrole_arn = ${ROLE}\nsource_profile = base\n`),
      AWS_SHARED_CREDENTIALS_FILE: fileWith('credentials', '[base]\naws_access_key_id = x\naws_secret_access_key = y\n'),
    });
    expect(headers['x-amz-security-token']).toBe('granted');
    expect(tokenRequests).toMatchObject([{ Action: 'AssumeRole', RoleArn: ROLE }]);
  });

  it('come from a web identity, whose rejection is reported', async () => {
    const identity = (token: string): Record<string, string> => ({
      ...NO_KEYS,
      AWS_ROLE_ARN: ROLE,
      AWS_WEB_IDENTITY_TOKEN_FILE: fileWith(token, token),
    });
    expect((await headersWith(identity('valid')))['x-amz-security-token']).toBe('granted');
    expect(tokenRequests).toMatchObject([{ Action: 'AssumeRoleWithWebIdentity', RoleArn: ROLE, WebIdentityToken: 'valid' }]);
    await expect(headersWith(identity('expired'))).rejects.toThrow(/no credentials.*Token expired/);
  });
});
