/** The built-in endpoints. Add new ones here. */
import { home } from '../home/home.js';
import { continueWatching } from './continue-watching.js';
import type { Endpoint } from './endpoint.js';
import { similarFilms } from './similar-films.js';

export const ENDPOINTS: readonly Endpoint[] = [home, continueWatching, similarFilms];
