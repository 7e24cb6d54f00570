import { Test } from '@nestjs/testing';
import { Consume, Cron, Processor, QuorateModule } from 'quorate/nestjs';
import { expect, test } from 'vitest';
import { decorate, openSandbox } from './application.fixture.ts';

function providerWith(decorator: MethodDecorator) {
  class Reports {
    send(): string {
      return 'sent';
    }
  }
  decorate(Reports, 'send', decorator);
  return Reports;
}

class Emails {
  process(): void {}
}
Processor('emails')(Emails);

test.each([
  ['a cron job', providerWith(Cron('* * * * *'))],
  ['a consumer', providerWith(Consume('orders', 'totals'))],
  ['an inherited handler', class extends providerWith(Cron('* * * * *')) {}],
  ['a processor', Emails],
])('an application with %s and no root module refuses to start', async (_what, provider) => {
  const application = await Test.createTestingModule({ providers: [provider] }).compile();
  await expect(application.init()).rejects.toThrow('import QuorateModule.forRoot()');
});

test('a unit test that only compiles its module can call the handler', async () => {
  const Reports = providerWith(Cron('* * * * *'));
  const application = await Test.createTestingModule({ providers: [Reports] }).compile();
  expect(application.get(Reports).send()).toBe('sent');
});

test('an application starts if its handlers are turned off', async () => {
  const root = QuorateModule.forRoot({ coordinator: openSandbox().instance(), runHandlers: false });
  const disabled = providerWith(Cron('* * * * *', { disabled: true }));
  for (const metadata of [{ imports: [root], providers: [Emails] }, { providers: [disabled] }]) {
    const application = await Test.createTestingModule(metadata).compile();
    expect(await application.init()).toBe(application);
  }
});
