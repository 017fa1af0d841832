<?php
// symfony.php FOLDER lock|semaphore: over Predis as a client of Sentinel. run.sh describes what it gets and prints.
use Symfony\Component\{Lock, Semaphore};

error_reporting(E_ALL & ~E_DEPRECATED);
ini_set('display_errors', 'stderr');
set_include_path("$argv[1]/usr/share/php");
require 'Symfony/Component/Lock/autoload.php';
require 'Symfony/Component/Semaphore/autoload.php';
require 'Predis/autoload.php';

function say($event) { echo getenv('NAME') . " $event\n"; }

$ttl = (int) getenv('TTL');
$sentinels = array_map(fn($address) => "tls://$address?timeout=10", explode(',', getenv('ADDRESSES')));
$files = ['cafile' => 'app/ca.crt', 'local_cert' => 'app/tls.crt', 'local_pk' => 'app/tls.key'];
$redis = new Predis\Client($sentinels,
    ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => ['scheme' => 'tls', 'ssl' => $files]]);
// The semaphore has three places, and each client wants two.
$lock = $argv[2] == 'lock'
    ? (new Lock\LockFactory(new Lock\Store\RedisStore($redis)))->createLock('lock', $ttl)
    : (new Semaphore\SemaphoreFactory(new Semaphore\Store\RedisStore($redis)))->createSemaphore('lock', 3, 2, $ttl);

say('waiting');
while (!$lock->acquire()) usleep(100000);
say('locked');
for ($number = 1; !file_exists('release'); $number++) {
    $lock->refresh(); // throws if the lock is lost
    $key = 'data/' . getenv('NAME') . "/$number";
    $redis->set($key, 1);
    say("wrote $key");
    usleep(100000);
}
say('unlocking');
$lock->release();
