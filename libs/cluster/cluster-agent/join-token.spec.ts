import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { UsageError } from '@app/terminal';
import { type JoinToken, readJoinToken, textOfToken } from './join-token.js';

const TOKEN: JoinToken = { for: 'host', address: { host: 'a.example', port: 3002 }, id: '1'.repeat(16), secret: 'a'.repeat(32) };
const TEXT = textOfToken(TOKEN);

it.each(['a.example', '10.0.0.1', 'fd00::1', 'a_1.svc.cluster.local.'])('reads back a token for %s', (host) => {
  const token = { ...TOKEN, address: { host, port: 65_535 } };
  expect(readJoinToken(textOfToken(token))).toEqual(token);
});

it.each([`${TEXT}\r\n`, `\uFEFF ${TEXT}`, `“${TEXT}”`, `${TEXT.slice(0, 40)}\n${TEXT.slice(40)}`])('reads %j', (text) => {
  expect(readJoinToken(text)).toEqual(TOKEN);
});

it('reads any altered text as a token, or rejects it without repeating the secret', async () => {
  const position = fc.nat(TEXT.length);
  await fc.assert(
    fc.property(position, position, fc.string({ unit: 'binary', maxLength: 4 }), (from, to, inserted) => {
      let result: unknown;
      try {
        result = readJoinToken(TEXT.slice(0, from) + inserted + TEXT.slice(to));
      } catch (error) {
        result = error;
      }
      if (result instanceof UsageError) expect(result.message).not.toContain('aaaa');
      else expect(readJoinToken(textOfToken(result as JoinToken))).toEqual(result);
    }),
  );
});
