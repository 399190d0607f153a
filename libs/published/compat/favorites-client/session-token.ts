import { type SealSecret, SessionToken as TokenOfAnyStore } from '@app/list-store';
import { causalSessionMemory } from '@app/store-client';

/** The original single-engine session token. */
export type SessionToken = TokenOfAnyStore;
export const SessionToken = {
  EMPTY: TokenOfAnyStore.begin(causalSessionMemory),
  open: (text: string, principalName: string, secrets: readonly SealSecret[]): SessionToken =>
    TokenOfAnyStore.open(text, principalName, secrets, causalSessionMemory),
};
