import { CELLS, testCells } from './convention-matrix.js';

testCells(CELLS.filter(({ name }) => name !== 'everything'));
