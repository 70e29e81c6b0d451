<?php
// A new Laravel 8 project with CACHE_DRIVER, SESSION_DRIVER and REDIS_PORT set.
//
// usage: php laravel.php PORT
require 'Illuminate/autoload.php';
require __DIR__ . '/serve.php';

use Illuminate\Cache\CacheServiceProvider;
use Illuminate\Config\Repository;
use Illuminate\Foundation\Application;
use Illuminate\Http\Exceptions\ThrottleRequestsException;
use Illuminate\Http\Request;
use Illuminate\Http\Response;
use Illuminate\Redis\RedisServiceProvider;
use Illuminate\Routing\Middleware\ThrottleRequests;
use Illuminate\Routing\Route;
use Illuminate\Session\Middleware\StartSession;
use Illuminate\Session\SessionServiceProvider;

// As under a web server, each request has its own application and connections.
function boot(): Application
{
    $server = ['host' => '127.0.0.1', 'port' => $_SERVER['argv'][1], 'password' => null];
    $store = ['driver' => 'redis', 'connection' => 'cache', 'lock_connection' => 'default'];
    $app = new Application(getcwd());
    $app->instance('config', new Repository([
        'database' => ['redis' => [
            'client' => 'phpredis',
            'options' => ['cluster' => 'redis', 'prefix' => 'laravel_database_'],
            'default' => $server + ['database' => '0'],
            'cache' => $server + ['database' => '1'],
        ]],
        'cache' => ['default' => 'redis', 'prefix' => 'laravel_cache', 'stores' => ['redis' => $store]],
        'session' => [
            'driver' => 'redis', 'cookie' => 'laravel_session', 'lifetime' => 120,
            'expire_on_close' => false, 'lottery' => [2, 100], 'path' => '/', 'domain' => null,
        ],
    ]));
    $app->register(RedisServiceProvider::class);
    $app->register(CacheServiceProvider::class);
    $app->register(SessionServiceProvider::class);
    return $app;
}

// Puts an item into the cart of the one session, and returns the cart.
function shop(string $item): array
{
    $request = Request::create('/', cookies: ['laravel_session' => str_repeat('a', 40)]);
    boot()->make(StartSession::class)->handle($request, function ($request) use ($item) {
        $request->session()->push('cart', $item);
        return new Response();
    });
    return $request->session()->get('cart');
}

// Returns the status of a request to a route that allows three in an hour.
function limited(): int
{
    $request = Request::create('/')->setRouteResolver(fn () => new Route('GET', '/', []));
    try {
        return boot()->make(ThrottleRequests::class)->handle($request, fn () => new Response(), 3, 60)->status();
    } catch (ThrottleRequestsException $refusal) {
        return $refusal->getStatusCode();
    }
}

serve([
    'shop' => shop(...),
    'session' => fn () => boot()['session']->getHandler()->read(str_repeat('a', 40)),
    'limited' => limited(...),
    'cache' => fn ($method, ...$arguments) => boot()['cache']->$method(...$arguments),
    'lock' => fn ($name, $owner) => boot()['cache']->lock($name, 3600, $owner)->get(),
    'unlock' => fn ($name, $owner) => boot()['cache']->restoreLock($name, $owner)->release(),
]);
