import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readSettings, saveSetting } from './settings-file.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-settings-'));
const file = path.join(directory, 'triptych.env');
afterAll(() => rmSync(directory, { recursive: true }));

describe('the settings file', () => {
  it.each(['utf8', 'utf16le'] as const)('is read as an editor saves it, in %s', (encoding) => {
    const lines = [
      '\uFEFFTRIPTYCH_PORT=4000',
      '# TRIPTYCH_NONSENSE=1',
      'export TRIPTYCH_CORS="https://a.example,https://b.example"',
      "  TRIPTYCH_LOG_LEVEL = 'debug' # for now",
      'AWS_REGION=eu-west-1',
    ];
    writeFileSync(file, lines.join('\r\n'), encoding);
    expect({ ...readSettings(file) }).toEqual({
      TRIPTYCH_PORT: '4000',
      TRIPTYCH_CORS: 'https://a.example,https://b.example',
      TRIPTYCH_LOG_LEVEL: 'debug',
      AWS_REGION: 'eu-west-1',
    });
  });

  it.each([
    ['TRIPTYCH_LOGLEVEL=debug', 'TRIPTYCH_LOGLEVEL is not a known setting'],
    ['export triptych_port=1', 'triptych_port is not a known setting'],
    ['TRIPTYCH_LOG_LEVEL: debug', 'expected NAME=VALUE'],
    ['TRIPTYCH_TLS=off', 'TRIPTYCH_TLS cannot be set'],
    ['TRIPTYCH_PORT_HTTP=80', 'TRIPTYCH_PORT_HTTP cannot be set: all ports follow TRIPTYCH_PORT'],
  ])('rejects %s with its line', (line, message) => {
    writeFileSync(file, `\n# comment\n${line}\n`);
    expect(() => readSettings(file)).toThrow(`${file}, line 3: ${message}`);
  });

  it.each([
    ['latin1', 'süß', 'is not valid UTF-8'],
    ['utf16le', 'sweet', 'has NUL bytes'],
  ] as const)('is neither misread nor rewritten in %s without a byte order mark', (encoding, password, cause) => {
    const content = Buffer.from(`TRIPTYCH_PORT=4000\nPASSWORD=${password}\n`, encoding);
    writeFileSync(file, content);
    expect(() => readSettings(file)).toThrow(`${file} ${cause}`);
    expect(() => saveSetting(file, 'TRIPTYCH_PORT', '1')).toThrow(cause);
    expect(readFileSync(file)).toEqual(content);
  });

  it('keeps the other lines when a setting is saved', () => {
    writeFileSync(file, '# mine\r\nexport TRIPTYCH_ADVERTISE="old"\r\nOTHER=1');
    saveSetting(file, 'TRIPTYCH_ADVERTISE', 'new');
    saveSetting(file, 'TRIPTYCH_PORT', '1');
    expect(readFileSync(file, 'utf8')).toBe('# mine\nTRIPTYCH_ADVERTISE=new\nOTHER=1\nTRIPTYCH_PORT=1\n');
  });
});
