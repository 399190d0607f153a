import { describe, expect, it } from 'vitest';
import { Cors } from './cors.js';

const allows = (allowed: string, origin: string): boolean =>
  'access-control-allow-origin' in new Cors(allowed.split(',')).headersFor({ origin });

describe('a list of origins', () => {
  it.each([
    [
      'https://tv.example',
      ['https://tv.example'],
      [
        'http://tv.example',
        'https://tv.example:8443',
        'https://a.tv.example',
        'https://tv.example.evil.example',
        'https://tvxexample',
        'null',
      ],
    ],
    [
      'https://*.example',
      ['https://tv.example', 'https://a.tv.example'],
      ['https://example', 'https://.example', 'https://tv.example:1', 'https://evil/.example', 'https://tv.example.com'],
    ],
    [
      'http://localhost:*',
      ['http://localhost', 'http://localhost:5173'],
      ['https://localhost', 'http://localhost:', 'http://localhost:1.evil.example', 'http://localhost.evil.example:80'],
    ],
    [
      'http://a.example,http://b.example',
      ['http://a.example', 'http://b.example'],
      ['http://a.example,http://b.example', 'http://c.example'],
    ],
    ['*', ['https://tv.example', 'null'], []],
    ['null', ['null'], ['https://null']],
  ])('%s allows those that match it and no others', (allowed, matching, others) => {
    for (const origin of matching) expect([origin, allows(allowed, origin)]).toEqual([origin, true]);
    for (const origin of others) expect([origin, allows(allowed, origin)]).toEqual([origin, false]);
  });

  it('adds nothing if it is empty, and Vary for every caller if not', () => {
    expect(new Cors([]).headersFor({ origin: 'https://tv.example' })).toEqual({});
    expect(new Cors(['https://tv.example']).headersFor({})).toEqual({ vary: 'Origin' });
  });
});
