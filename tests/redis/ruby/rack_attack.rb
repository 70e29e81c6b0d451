# An application behind rack-attack, which allows each user three requests.
# Answers each line ["user"] with {"value": [status, count]} or {"error": "..."}.
#
# usage: ruby rack_attack.rb PORT
require "json"
require "redis"
require "rack"
require "rack/attack"

# Periods count from 1970, so none of this length ends during the test.
CENTURY = 100 * 365 * 86_400

# rack-attack lets a request through if its client gives up before the gateway does.
Rack::Attack.cache.store = Redis.new(host: "127.0.0.1", port: Integer(ARGV[0]), timeout: 120)
Rack::Attack.throttle("users", limit: 3, period: CENTURY) { |request| request.params["user"] }
app = Rack::Attack.new(->(_env) { [200, {}, []] })

$stdout.sync = true
$stdin.each_line do |line|
  env = Rack::MockRequest.env_for("/?user=#{JSON.parse(line).first}")
  status, = app.call(env)
  puts({ value: [status, env.dig("rack.attack.throttle_data", "users", :count)] }.to_json)
rescue Redis::CommandError => error
  puts({ error: error.message }.to_json)
end
