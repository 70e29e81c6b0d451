<?php
// Symfony's cache, without tags.
//
// usage: php symfony.php PORT
require 'Symfony/Component/Cache/autoload.php';
require __DIR__ . '/serve.php';

use Symfony\Component\Cache\Adapter\RedisAdapter;

$redis = RedisAdapter::createConnection("redis://127.0.0.1:$argv[1]");
$pool = fn ($name) => new RedisAdapter($redis, $name, 3600);

serve([
    'get' => fn ($name, $key, $computed) => $pool($name)->get($key, fn () => $computed, beta: 0),
    'delete' => fn ($name, $key) => $pool($name)->delete($key),
    'clear' => fn ($name) => $pool($name)->clear(),
    'policy' => fn () => $redis->info('Memory')['maxmemory_policy'],
]);
