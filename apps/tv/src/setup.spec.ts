import { expect, it } from 'vitest';
import type { Page } from './browser.js';
import { readSetup } from './setup.js';

/** Reads the setup of a page. @param sessionStorage throws where storage is forbidden */
function opened(hash: string, sessionStorage: () => object, search = '?user=bob') {
  const addresses: string[] = [];
  const listeners: Record<string, () => void> = {};
  const page = {
    document: { getElementById: () => ({ textContent: '{"gateways":[],"hasAuth":false}' }) },
    location: { hash, pathname: '/tv', search, reload: () => void addresses.push('reloaded') },
    addEventListener: (type: string, listener: () => void) => void (listeners[type] = listener),
    history: { replaceState: (_data: unknown, _unused: string, url: string) => void addresses.push(url) },
    get sessionStorage() {
      return sessionStorage();
    },
  };
  return { ...readSetup(page as unknown as Page), addresses, listeners };
}

it('the token leaves the address and is kept for a reload', () => {
  const stored = new Map<string, string>();
  const storage = () => ({
    getItem: (key: string) => stored.get(key) ?? null,
    setItem: (key: string, value: string) => void stored.set(key, value),
  });
  expect(opened('#token=t1', storage)).toMatchObject({
    gateways: [],
    hasAuth: false,
    user: 'bob',
    device: 'Living room TV',
    token: 't1',
    addresses: ['/tv?user=bob'],
  });
  expect(opened('', storage)).toMatchObject({ token: 't1', addresses: [] });
});

it('user and device may follow the token at the end of the printed address', () => {
  const storage = () => ({ getItem: () => null, setItem: () => {} });
  expect(opened('#token=t1?user=bob&device=Kitchen', storage, '')).toMatchObject({
    token: 't1',
    user: 'bob',
    device: 'Kitchen',
    addresses: ['/tv?user=bob&device=Kitchen'],
  });
  expect(opened('#token=t1', storage, '')).toMatchObject({ token: 't1', user: 'ann', addresses: ['/tv'] });
});

it('an address with a token that is pasted into the open page is loaded', () => {
  const { addresses, listeners } = opened('', () => ({ getItem: () => null }));
  listeners['hashchange']?.();
  expect(addresses).toEqual(['reloaded']);
});

it('the TV starts where storage is forbidden or full, with the token of its address', () => {
  const forbidden = (): never => {
    throw new Error('SecurityError');
  };
  for (const storage of [forbidden, () => ({ getItem: () => null, setItem: forbidden })]) {
    expect(opened('#token=t1', storage)).toMatchObject({ token: 't1', addresses: ['/tv?user=bob'] });
    expect(opened('', storage)).toMatchObject({ token: null });
  }
});
