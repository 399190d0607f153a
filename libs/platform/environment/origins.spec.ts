import { describe, expect, it } from 'vitest';
import { readOrigins } from './origins.js';

describe('a list of web origins', () => {
  it.each([
    ['https://tv.example', ['https://tv.example']],
    [
      'https://tv.example, https://*.tv.example,http://localhost:*',
      ['https://tv.example', 'https://*.tv.example', 'http://localhost:*'],
    ],
    ['HTTPS://TV.Example/', ['https://tv.example']],
    [
      'https://tv.example:443,http://tv.example:80,http://tv.example:443',
      ['https://tv.example', 'http://tv.example', 'http://tv.example:443'],
    ],
    ['https://télé.example', ['https://xn--tl-bjab.example']],
    ['http://[::1]:3000', ['http://[::1]:3000']],
    ['capacitor://localhost,file://,null', ['capacitor://localhost', 'file://', 'null']],
    ['*', ['*']],
    [' none ', []],
  ])('%j is read as browsers spell it', (text, origins) => expect(readOrigins(text)).toEqual(origins));

  it.each([
    'tv.example',
    'https://',
    'https://tv.example/app',
    'https://tv.example,',
    'https://tv.example https://b.example',
    'https://*',
    'https://tv.*',
    'https://a.*.example',
    'https://tv.example:99999',
    'https://ann:pw@tv.example',
    'none,https://tv.example',
    'localhost:3000',
  ])('%j is refused', (text) => expect(readOrigins(text)).toBeUndefined());
});
