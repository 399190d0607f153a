import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

let gateway: TestGateway;
beforeAll(async () => void (gateway = await testGateway()));
afterAll(() => gateway.close());

const put = (body: unknown, headers = {}) => gateway.ask('PUT', '/v1/users/ada/favorites/heat-1995', { body, headers });
const patch = (body: unknown, headers = {}) => gateway.ask('PATCH', '/v1/users/ada/favorites/heat-1995', { body, headers });

const MOVE = '{"position":"first"}';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

describe('a body', () => {
  it('may begin with a byte order mark, as Windows saves files', async () => {
    expect((await put('\ufeff{"device":"Küche"}')).body.addedFrom.device).toBe('Küche');
    expect((await patch(`\ufeff${MOVE}`)).status).toBe(200);
    expect((await put('\ufeff')).status).toBe(200);
  });

  it.each([
    ['Latin-1', Buffer.from('{"position":"first",\n"device":"Küche"}', 'latin1'), 'is not valid UTF-8'],
    ['UTF-16', utf16(MOVE), 'line 1 column 2'],
    ['UTF-16 with a mark', utf16(`\ufeff${MOVE}`), 'is not valid UTF-8'],
    ['UTF-16 in big endian', utf16(`\ufeff${MOVE}`).swap16(), 'is not valid UTF-8'],
    ['JSON with a comma too many', '{"position":"first",\n}', 'line 2 column 1'],
    ['JSON with a comment', '{\n"position":"first" // x\n}', 'line 2 column 20'],
    ['JSON with smart quotes', '{“position”:"first"}', 'line 1 column 2'],
  ])('in %s gets a 400 that names the cause or the position', async (_, body, cause) => {
    for (const { status, body: problem } of [await put(body), await patch(body)]) {
      expect([status, problem.code, problem.detail]).toEqual([400, 'REQUEST_INVALID', expect.stringContaining(cause)]);
    }
  });

  it.each([
    [{ 'content-type': 'application/json; charset=iso-8859-1' }, 'not iso-8859-1'],
    [{ 'content-type': 'application/json; charset="UTF-16"' }, 'not UTF-16'],
    [{ 'content-encoding': 'gzip' }, 'Content-Encoding is gzip'],
    [{ 'content-type': 'text/plain' }, 'not text/plain'],
  ])('with %j gets a 415 that names it', async (headers, cause) => {
    const body = 'content-encoding' in headers ? gzipSync(MOVE) : MOVE;
    for (const { status, body: problem } of [await put(body, headers), await patch(body, headers)]) {
      expect([status, problem.code, problem.detail]).toEqual([415, 'MEDIA_TYPE_UNSUPPORTED', expect.stringContaining(cause)]);
    }
  });

  it('may say that it is UTF-8, in every spelling', async () => {
    for (const type of [
      'application/json;charset=UTF-8',
      'application/json; charset="utf8"',
      'application/json; charset=us-ascii',
    ]) {
      expect([type, (await put('{}', { 'content-type': type, 'content-encoding': 'identity' })).status]).toEqual([type, 200]);
    }
  });
});
