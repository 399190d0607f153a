/** The user's actions. Each returns its outcome as one line that names what it acted on. */
import type { ActionAnswer, WriteAnswer, ZoneAction } from '@app/contracts';
import type { Notice } from './console-model.js';
import { milliseconds } from './quantities.js';

export interface ConsoleActions {
  act(zone: string, action: ZoneAction): void;
  write(method: 'PUT' | 'DELETE', zone: string, user: string, film: string): void;
  watch(user: string): void;
  /** Records the text of the User field. */
  type(user: string): void;
  dismiss(): void;
}

async function call<T>(token: string, method: string, url: string): Promise<T> {
  const response = await fetch(url, { method, headers: { authorization: `Bearer ${token}` } });
  const answer = (await response.json()) as T & { readonly detail?: string };
  if (!response.ok) throw new Error(answer.detail ?? `the console responded with status ${response.status}`);
  return answer;
}

export async function actOnZone(token: string, zone: string, action: ZoneAction): Promise<Notice> {
  const { done, text } = await call<ActionAnswer>(token, 'POST', `/console/zones/${encodeURIComponent(zone)}/${action}`);
  return done ? { text, tone: 'done' } : { text: `${action} ${zone} failed: ${text}`, tone: 'failed' };
}

export const nameOfWrite = (method: 'PUT' | 'DELETE', user: string, film: string): string =>
  `${method === 'PUT' ? 'Adding' : 'Removing'} ${film} for ${user}`;

export async function writeFavorite(
  token: string,
  method: 'PUT' | 'DELETE',
  zone: string,
  user: string,
  film: string,
): Promise<Notice> {
  const url = `/console/zones/${encodeURIComponent(zone)}/users/${encodeURIComponent(user)}/favorites/${encodeURIComponent(film)}`;
  const { status, tookMs, achieved, problem } = await call<WriteAnswer>(token, method, url);
  const what = `${nameOfWrite(method, user, film)} through ${zone}`;
  if (problem !== null) return { text: `${what} failed: ${status === null ? '' : `${status} `}${problem}`, tone: 'failed' };
  return { text: `${what} took ${milliseconds(tookMs)}${achieved === null ? '' : `: ${achieved}`}.`, tone: 'done' };
}
