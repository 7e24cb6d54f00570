export * from '@quorate/engines/sqlite';
