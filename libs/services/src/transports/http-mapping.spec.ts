import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type HttpRoute, requestMapper } from './http-mapping.js';

const mapperOf = (route: string, more: Partial<HttpRoute<any>> = {}) => requestMapper('films.similar', { route, ...more });
const anyText = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string({ unit: fc.constantFrom(...'./\\?#%&=+ {}$\r\n2eE'.split('')) }),
);

describe('a route', () => {
  it('delivers any text unchanged, and no text changes the route', async () => {
    const map = mapperOf('GET /films/{film}/similar');
    const segment = anyText.filter((text) => !['', '.', '..'].includes(text));
    await fc.assert(
      fc.property(segment, anyText, fc.array(anyText), (film, q, tags) => {
        const { path } = map({ film, q, tags });
        expect(path).toMatch(/^[!-~]+$/);
        const { pathname, searchParams, hash } = new URL(path, 'http://service.invalid');
        expect(pathname.split('/').map(decodeURIComponent)).toEqual(['', 'films', film, 'similar']);
        expect([[...searchParams], hash]).toEqual([[['q', q], ...tags.map((tag) => ['tags', tag])], '']);
      }),
    );
  });

  it('sends exactly the remaining fields as the body', async () => {
    const map = mapperOf('PUT /films/{film}');
    await fc.assert(
      fc.property(fc.dictionary(fc.stringMatching(/^x\w*$/), fc.jsonValue()), (fields) => {
        expect(map({ film: 7, ...fields })).toEqual({ method: 'PUT', path: '/films/7', body: JSON.stringify(fields) });
      }),
    );
  });

  it.each(['', '.', '..', undefined, null, {}, ['a'], '\ud800'])('rejects the path parameter %j', (film) => {
    expect(() => mapperOf('GET /films/{film}')({ film })).toThrow(expect.objectContaining({ code: 'REQUEST_INVALID' }));
  });

  it('omits absent fields from the query, and rejects nested objects as a bug', () => {
    const map = mapperOf('DELETE /films');
    expect(map({ a: null, b: undefined, c: false, d: 0, e: new Date(0) })).toEqual({
      method: 'DELETE',
      path: '/films?c=false&d=0&e=1970-01-01T00%3A00%3A00.000Z',
      body: undefined,
    });
    expect(() => map({ filter: { year: 1995 } })).toThrow(/films.similar cannot send the object in "filter"/);
  });

  it('sends only the results of `query` and `body` if either is given', () => {
    const request = { film: 'heat', ids: [1, 2] };
    expect(mapperOf('POST /{film}', { query: ({ ids }) => ({ id: ids.join() }) })(request)).toEqual({
      method: 'POST',
      path: '/heat?id=1%2C2',
    });
    expect(mapperOf('DELETE /{film}', { body: ({ ids }) => ids })(request)).toEqual({
      method: 'DELETE',
      path: '/heat',
      body: '[1,2]',
    });
  });

  it.each(['/films', 'get /films', 'GET films', 'HEAD /films', 'GET /films/{film', 'GET /a b', 'GET /a#b', 'GET /é', 'GET /50%'])(
    'is rejected if it is %j',
    (route) => expect(() => mapperOf(route)).toThrow(`The route "${route}" of films.similar is not valid.`),
  );

  it('is rejected with a query, a body for GET, or an unknown parameter', () => {
    expect(() => mapperOf('GET /films?id={film}')).toThrow('Use the `query` option');
    expect(() => mapperOf('GET /films', { body: () => 1 })).toThrow('cannot have a body');
    expect(() => requestMapper('films.similar', { route: 'GET /{flim}' }, ['film'])).toThrow('{flim}, which is not a field');
  });
});
