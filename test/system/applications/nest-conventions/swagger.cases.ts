import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Body, Controller, Get, Param, Post, Query } from '@nestjs/common';
import {
  ApiConflictResponse,
  ApiCreatedResponse,
  ApiExcludeEndpoint,
  ApiOkResponse,
  ApiOperation,
  ApiParam,
  ApiProperty,
  ApiTags,
} from '@nestjs/swagger';
import { Id, Operation, Public } from '@triptych-queue/triptych/nest';
import { gatewayWith } from './gateway.js';

class BookDto {
  @ApiProperty({ example: 'Emma' })
  title!: string;
}

class SearchDto {
  @ApiProperty()
  author!: string;
}

@ApiTags('Shop')
@Controller('books')
class BooksController {
  @Post(':shelf')
  @Operation({ deadlineMs: 5_000 })
  @ApiOperation({ summary: 'Adds a book', deprecated: true })
  @ApiParam({ name: 'shelf', description: 'Where it goes.' })
  @ApiCreatedResponse({ type: BookDto })
  @ApiConflictResponse({ description: 'It is already there.' })
  add(@Param('shelf', { schema: Id }) _shelf: string, @Body() book: BookDto): BookDto {
    return book;
  }

  @Get()
  @ApiOkResponse({ type: [BookDto] })
  search(@Query() _query: SearchDto): BookDto[] {
    return [];
  }

  @Get('offers')
  @Public()
  offers(): void {}

  @Get('internal')
  @Operation({})
  @ApiExcludeEndpoint()
  internal(): void {}
}

const controllers = [BooksController];
const BOOK = { $ref: '#/components/schemas/BookDto' };
/** Returns the gateway's description with its shared parameters, responses and headers in place. */
async function describedBy(gateway: Awaited<ReturnType<typeof gatewayWith>>): Promise<any> {
  const { body } = await gateway.send('GET /docs/json');
  const shared = (part: any): unknown => body.components[part.$ref.split('/')[2]][part.$ref.split('/')[3]];
  return JSON.parse(JSON.stringify(body, (_, part) => (part?.$ref && !part.$ref.includes('/schemas/') ? shared(part) : part)));
}
const parameterOf = (operation: any, name: string) => operation.parameters.find((one: any) => one.name === name);

it('merges @Operation with the decorators of @nestjs/swagger and class DTOs', async () => {
  await using gateway = await gatewayWith({ controllers });
  assert.equal((await gateway.send('POST /books/new', { body: { title: 'Emma' } })).status, 201);
  const { paths, components } = await describedBy(gateway);
  const { post } = paths['/books/{shelf}'];
  assert.deepEqual([post.tags, post.summary, post.deprecated, post.operationId], [['Shop'], 'Adds a book', true, 'add']);
  assert.deepEqual(post.requestBody.content['application/json'].schema, BOOK);
  assert.deepEqual(post.responses[201].content['application/json'].schema, BOOK);
  assert.ok(post.responses[201].headers['Session-Token']);
  assert.equal(post.responses[200], undefined);
  assert.equal(post.responses[409].description, 'It is already there.');
  assert.ok(post.responses[409].content['application/problem+json']);
  assert.equal(parameterOf(post, 'shelf').description, 'Where it goes.');
  assert.ok(parameterOf(post, 'shelf').schema.pattern);
  assert.ok(parameterOf(post, 'Deadline-Ms') && parameterOf(post, 'Retry-Token'));
  assert.equal(components.schemas.BookDto.properties.title.example, 'Emma');
  assert.equal(paths['/books/internal'], undefined);
});

it('describes the tokens, errors and security of a route without @Operation', async () => {
  await using gateway = await gatewayWith({ controllers }, { accessControl: true });
  const { paths } = await describedBy(gateway);
  const { get } = paths['/books'];
  assert.deepEqual([get.operationId, get.parameters[0].name], ['BooksController_search', 'author']);
  assert.deepEqual(get.responses[200].content['application/json'].schema.items, BOOK);
  assert.ok(parameterOf(get, 'Session-Token') && get.responses[401] && get.responses[503]);
  assert.deepEqual(get.security, [{ bearer: [] }]);
  assert.deepEqual(paths['/books/offers'].get.security, [{}, { bearer: [] }]);
});

it('takes the title and the visibility of the description from options', async () => {
  await using hidden = await gatewayWith({}, { accessControl: true }, { docs: { title: 'Book shop', public: false } });
  assert.equal((await hidden.send('GET /docs/json')).status, 401);
  for (const path of ['/docs', '/docs/swagger-ui-init.js']) assert.equal((await hidden.send(`GET ${path}`)).status, 404);
  assert.deepEqual((await hidden.send('GET /docs/json', { user: 'ann' })).body.info, { title: 'Book shop', version: '1' });
  await using absent = await gatewayWith({}, {}, { docs: false });
  assert.equal((await absent.send('GET /docs/json')).status, 404);
});

it('leaves the error codes open, so that a generated client accepts a new one', async () => {
  await using gateway = await gatewayWith({});
  const { code } = (await gateway.send('GET /docs/json')).body.components.schemas.Problem.properties;
  assert.deepEqual([code.type, code.enum], ['string', undefined]);
});
