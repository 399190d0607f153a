/** What teams apply to all routes of an application, with the official Nest packages. */
import { CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import {
  type ArgumentsHost,
  ClassSerializerInterceptor,
  type ExecutionContext,
  HttpException,
  Injectable,
  StandardSchemaValidationPipe,
  StreamableFile,
  ValidationPipe,
  VersioningType,
} from '@nestjs/common';
import { APP_GUARD, APP_INTERCEPTOR, Reflector } from '@nestjs/core';
import { DocumentBuilder, SwaggerModule } from '@nestjs/swagger';
import { map } from 'rxjs';
import type { Conventions } from './list-hosts.js';

export interface TestedConventions extends Conventions {
  readonly prefix?: string;
  /** The error with which a gateway fails to start. */
  readonly gatewayError?: string;
}

@Injectable()
class SignInGuard {
  constructor(private readonly reflector: Reflector) {}

  canActivate(execution: ExecutionContext): boolean {
    const isPublic = this.reflector.getAllAndOverride('isPublic', [execution.getHandler(), execution.getClass()]);
    return isPublic === true || 'authorization' in execution.getArgByIndex(0).headers;
  }
}

const withoutCodes = {
  catch: (error: Error, host: ArgumentsHost) =>
    host
      .getArgByIndex(1)
      .status(error instanceof HttpException ? error.getStatus() : 500)
      .send({ sorry: true }),
};

export const reshaping = (reshape: (body: any) => unknown): Conventions => ({
  configure: (app) =>
    app.useGlobalInterceptors({
      intercept: (_, next) => next.handle().pipe(map((body) => (body instanceof StreamableFile ? body : reshape(body)))),
    }),
});

const COMBINABLE = {
  'a guard': { providers: [{ provide: APP_GUARD, useClass: SignInGuard }] },
  'a cache': { imports: [CacheModule.register()], providers: [{ provide: APP_INTERCEPTOR, useClass: CacheInterceptor }] },
  'an envelope': reshaping((data) => ({ success: true, meta: { id: 'request-1' }, data })),
  'a serializer': {
    configure: (app) =>
      app.useGlobalInterceptors(
        new ClassSerializerInterceptor(app.get(Reflector), { strategy: 'excludeAll', excludeExtraneousValues: true }),
      ),
  },
  pipes: {
    configure: (app) =>
      app.useGlobalPipes(
        new ValidationPipe({ whitelist: true, forbidNonWhitelisted: true, transform: true, validateCustomDecorators: true }),
        new StandardSchemaValidationPipe(),
      ),
  },
  'a filter': { configure: (app) => app.useGlobalFilters(withoutCodes) },
  'a prefix': { configure: (app) => app.setGlobalPrefix('shop/api'), prefix: '/shop/api', gatewayError: 'global prefix' },
  'URI versions': {
    configure: (app) => app.enableVersioning({ type: VersioningType.URI, defaultVersion: '1' }),
    gatewayError: 'default version',
  },
  Swagger: {
    configure: (app) =>
      SwaggerModule.setup('reference', app, SwaggerModule.createDocument(app, new DocumentBuilder().build()), { ui: false }),
  },
} satisfies Record<string, TestedConventions>;

const all: readonly TestedConventions[] = Object.values(COMBINABLE);

export const CONVENTIONS = {
  ...COMBINABLE,
  'header versions': {
    configure: (app) => app.enableVersioning({ type: VersioningType.HEADER, header: 'Api-Version', defaultVersion: '2' }),
    gatewayError: 'default version',
  },
  'no body parser': { bodyParser: false },
  everything: {
    ...COMBINABLE['a prefix'],
    imports: all.flatMap(({ imports = [] }) => imports),
    providers: all.flatMap(({ providers = [] }) => providers),
    configure: (app) => all.forEach(({ configure }) => configure?.(app)),
  },
} satisfies Record<string, TestedConventions>;
